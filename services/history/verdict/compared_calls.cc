#include "services/history/verdict/compared_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "services/common/kinds/calls/failures.h"
#include "services/common/kinds/calls/judging.h"
#include "services/common/kinds/requests/rise.h"
#include "services/history/verdict/object_rules.h"
#include "services/history/verdict/samples.h"

namespace kubus::verdict {
namespace {

using calls::Failure;
using calls::PeerType;
using requests::kMinBadRequests;
using requests::Sample;

constexpr std::string_view kNoBaseline = "NoBaseline";

using CallSteps = std::map<int64_t, calls::Tally>;  // by their end

// The calls of one workload to one destination, sorted as in RuleSamples.
struct Link {
  CallSteps baseline, old, after;
};

struct Caller {
  const ObjectKey* key = nullptr;  // this and the next are null unless its calls are judged
  const Subject* subject = nullptr;
  std::map<calls::Peer, Link> links;
  int64_t measured_since = INT64_MAX;
  const calls::Peer* lost = nullptr;

  bool is_changed() const { return subject != nullptr && subject->watched.any_reason; }
  bool calls_changed(const calls::Peer* peer) const {
    return subject != nullptr && peer != nullptr && subject->watched.backends.contains(peer->name);
  }
};
using Callers = std::map<std::string, Caller>;  // of a namespace, by calls::Place::workload

// Returns a destination that was in steady use until the change, and has had no good call since.
const calls::Peer* find_lost(const Facts& facts, const Caller& caller) {
  constexpr int64_t kLastSeconds = 20;
  const calls::Peer* out = nullptr;
  for (const auto& [peer, link] : caller.links) {
    if (peer.type == PeerType::kDns) continue;
    const uint64_t before = successes_of(sum_of(link.baseline));
    const uint64_t last = successes_of(sum_of(link.baseline, facts.changed_at - kLastSeconds));
    const bool works = successes_of(sum_of(link.after)) > 0;
    if (works && before == 0) return nullptr;  // this one may have taken its place
    if (!works && before >= kMinBadRequests && last > 0 && last < before) out = &peer;
  }
  return out;
}

std::map<std::string, Callers> callers_by_namespace(const Facts& facts) {
  std::map<std::string, Callers> out;
  for (const auto& [key, subject] : facts.subjects) {
    if (can_restart(*key.kind) && !subject.watched.ignores_calls)
      out[key.ns][key.kind->singular + "/" + key.name] = {&key, &subject};
  }
  const int64_t settled = settled_at(facts);
  for (const calls::Figures& step : facts.calls) {
    const int64_t end = step.start + step.seconds;
    for (const auto& [place, tally] : step.rows) {
      if (place.peer.type == PeerType::kOthers) continue;
      Caller& caller = out[step.ns][place.workload];
      caller.measured_since = std::min(caller.measured_since, step.start);
      Link& link = caller.links[place.peer];
      auto is_new = [&, &name = place.pod](const releases::PodLife& pod) {
        return pod.is_new && pod.last.name == name && pod.last.created < end;
      };
      auto is_ending = [&name = place.pod](const releases::PodLife& pod) {
        return pod.last.name == name && pod.ending_since != 0;
      };
      const bool changed = caller.is_changed();
      if (end <= facts.changed_at) {
        link.baseline[end] += tally;
      } else if (step.start < settled && caller.calls_changed(&place.peer)) {
        continue;  // its strategy may permit a gap
      } else if (changed && std::ranges::any_of(caller.subject->rollout.pods, is_new)) {
        link.after[end] += tally;
      } else {
        // An old Pod can go on working for its grace period, after the rollout has finished.
        const bool ends = changed && std::ranges::any_of(caller.subject->rollout.pods, is_ending);
        (step.start < settled || ends ? link.old : link.after)[end] += tally;
      }
    }
  }
  return out;
}

// One kind of failure of one link. At least one call after the change must have it.
class CallCase {
 public:
  CallCase(const Facts& facts, const Callers& all, const Caller& caller, const calls::Peer& peer,
           Failure failure)
      : facts_(facts),
        all_(all),
        caller_(caller),
        peer_(peer),
        link_(caller.links.at(peer)),
        failure_(failure),
        before_(sum_of(link_.baseline)),
        after_(sum_of(link_.after)),
        usual_(count(sum_of(link_.baseline, recovered_at()))),
        whole_(count(after_)) {
    for (const auto& [end, tally] : link_.after) {
      if (is_alike(count(tally))) bad_steps_.push_back(end);
    }
  }

  std::optional<Verdict> run() const {
    using enum Outcome;
    using Row = Rule<CallCase>;
    static constexpr std::array kRules{
        Row{"NewCallsFail", kGood, &CallCase::may_be_optional},
        Row{"MayPass", kWaiting, &CallCase::may_pass},
        Row{kNoBaseline, kUnproven, &CallCase::lacks_baseline, "and none was measured before"},
        Row{"BackendFails", kUnproven, &CallCase::is_fault_shared,
            "but other Pods' calls fail too"},
        Row{"FailedBefore", kUnproven, &CallCase::failed_before,
            "but that began before the change"},
        Row{"GoodAtFirst", kUnproven, &CallCase::was_good_at_first, "but they worked at first"},
        Row{"OtherChange", kUnproven, &CallCase::follows_other_change,
            "but another change in the namespace came before that"},
        Row{"CallsWorse", kBad, nullptr, "unlike before the change"}};
    if (!is_worse() || has_stopped()) return std::nullopt;
    const Row& rule = *std::find_if(kRules.begin(), std::prev(kRules.end()),
                                    [this](const Row& one) { return (this->*one.applies)(); });
    // Slowness that the change hasn't caused is no failure.
    if (failure_ == Failure::kSlow && rule.outcome != kBad) return std::nullopt;
    Verdict out{rule.outcome, rule.name, *caller_.key,
                std::string(name_of(diagnosis::Reason::kCallsFailing)),
                "has failing calls, which may pass"};
    if (!has_changed_backend() && caller_.subject->rollout.rolls()) out.workloads = {*caller_.key};
    if (rule.outcome == kWaiting) return out;
    calls::Peer unnamed{PeerType::kService, fmt::format("a backend on port {}", peer_.port)};
    if (peer_.type == PeerType::kDns) unnamed = peer_;
    out.predicate =
        fmt::format("has bad calls: {}, {}", failure_text("its Pods", unnamed, after_, failure_),
                    rule.predicate);
    return out;
  }

  bool is_slow_for_all() const {
    return failure_ == Failure::kSlow && !may_be_long_poll(before_) &&
           is_clearly_worse(whole_, usual_) && is_fault_shared();
  }

 private:
  static constexpr int64_t kCalmSeconds = 16, kMinuteSeconds = 60;
  static constexpr double kMargin = 0.1;

  bool is_worse() const {
    constexpr double kNearlyAll = 0.8, kSlowMs = 1000, kSlowFactor = 4, kRise = 1.5;
    const bool polls = may_be_long_poll(before_) || may_be_long_poll(after_);
    if (failure_ == Failure::kSlow) {
      // A queue answers late when it has no work.
      const bool may_wait = polls || after_.protocol == calls::Protocol::kRedis ||
                            (!is_sql(after_) && !has_changed_backend());
      if (may_wait || !facts_.time_is_over || !has_worked() ||
          after_.mean_ms() < std::max(kSlowMs, kSlowFactor * before_.mean_ms()))
        return false;
    }
    // Idle pools and the mistakes of visitors cause some of these.
    const bool is_closed = failure_ == Failure::kDropped || failure_ == Failure::kAbandoned;
    const bool is_common = is_closed || failure_ == Failure::kRejected ||
                           (failure_ == Failure::kDenied && !is_sql(after_));
    if ((is_closed && polls) || (is_common && whole_.share() < kNearlyAll)) return false;
    // A few calls are baseline enough for an outage, which can mix several kinds of failure.
    const double failed = requests::share_of(after_.failures(), after_.calls());
    if (usual_.bad == 0 && std::max(failed, whole_.share()) > kNearlyAll &&
        has_risen(whole_, usual_, kMargin))
      return true;
    // The share of routine errors also rises when the other calls pause.
    return is_clearly_worse(whole_, usual_) &&
           requests::share_of(whole_.bad, facts_.now - link_.after.begin()->first) >
               kRise * requests::share_of(usual_.bad, facts_.changed_at - caller_.measured_since);
  }

  bool has_stopped() const {
    const int64_t calm = facts_.now - bad_steps_.back();
    return calm > kMinuteSeconds ||
           (calm > kCalmSeconds && works_since(link_.after, bad_steps_.back()));
  }

  // ---- the conditions of the rules, in their order ----

  // Telemetry and checks for updates fail without harm, while the other calls go on.
  bool may_be_optional() const {
    if (peer_.type == PeerType::kService || has_worked() || caller_.lost != nullptr) return false;
    auto works = [](const auto& entry) {
      return entry.first.type != PeerType::kDns && works_since(entry.second.after, 0);
    };
    return !lacks_baseline() || !caller_.subject->before.object ||
           std::ranges::any_of(caller_.links, works);
  }

  // A backend without a probe needs time to listen, and its callers need time to find it again.
  bool may_pass() const {
    int64_t needed = kMinuteSeconds;
    if (has_worked() && (!has_changed_backend() || failure_ == Failure::kSlow)) needed /= 2;
    return bad_steps_.size() < kMinBadRequests || bad_steps_.back() - bad_steps_.front() < needed ||
           bad_steps_.back() < awaits_backend_until(facts_, {*caller_.key});
  }

  bool lacks_baseline() const {
    return caller_.measured_since + kCalmSeconds > facts_.changed_at ||
           (link_.baseline.empty() && caller_.lost == nullptr);
  }

  bool is_fault_shared() const {
    if (has_changed_backend()) return false;
    const Sample old = count(sum_of(link_.old, bad_steps_.front()));
    if (old.bad > 1 && is_alike(old) && !facts_.follows_bad) return true;
    return std::ranges::any_of(std::views::values(all_), [this](const Caller& other) {
      if (other.is_changed() || !other.links.contains(peer_)) return false;
      const Link& link = other.links.at(peer_);
      const Sample since = count(sum_of(link.old)) + count(sum_of(link.after));
      return since.bad > 1 && has_risen(since, count(sum_of(link.baseline)), whole_.share() / 4);
    });
  }

  bool failed_before() const {
    const Sample last = count(sum_of(link_.baseline, facts_.changed_at - kCalmSeconds));
    return usual_.bad > 1 && !facts_.follows_bad && is_clearly_worse(last, count(before_) - last);
  }

  bool was_good_at_first() const {
    const Sample early = whole_ - count(sum_of(link_.after, bad_steps_.front()));
    return bad_steps_.front() > link_.after.begin()->first + kCalmSeconds / 2 &&
           requests::rules_out(early.all - early.bad, (whole_ - early).share());
  }

  bool follows_other_change() const {
    return facts_.other_change_at <= bad_steps_.front() &&
           !works_since(link_.old, bad_steps_.front() + requests::kIntervalSeconds);
  }

  // ---- what the conditions share ----

  Sample count(const calls::Tally& tally) const { return sample_of(tally, failure_); }
  bool is_alike(const Sample& sample) const { return 2 * sample.share() > whole_.share(); }
  bool has_changed_backend() const {
    return caller_.calls_changed(&peer_) || !caller_.is_changed();
  }
  // Many names share the row of look-ups, so its past says nothing about the failing name.
  bool has_worked() const { return peer_.type != PeerType::kDns && successes_of(before_) > 0; }
  static bool works_since(const CallSteps& steps, int64_t time) {
    return successes_of(sum_of(steps, time + 1)) > 0;
  }
  static bool is_clearly_worse(const Sample& sample, const Sample& baseline) {
    constexpr double kEvidence = 4;
    return has_risen(sample, baseline, kMargin) &&
           (baseline.all == 0 || evidence_of_difference(sample, baseline) >= kEvidence);
  }

  // Failures that are over, such as those of the last release, are no baseline. Returns 0 if they
  // may only pause.
  int64_t recovered_at() const {
    int64_t last = 0, pause = kCalmSeconds;
    for (const auto& [end, tally] : link_.baseline) {
      if (count(tally).bad == 0) continue;
      if (last != 0) pause = std::max(pause, end - last);
      last = end;
    }
    // Without good calls since, the failing ones may have paused with all the others.
    auto works = [&](const Link& link) { return works_since(link.baseline, last + pause); };
    const bool is_over =
        has_worked() ? works(link_) : std::ranges::any_of(std::views::values(caller_.links), works);
    return is_over ? last + 1 : 0;
  }

  const Facts& facts_;
  const Callers& all_;
  const Caller& caller_;
  const calls::Peer& peer_;
  const Link& link_;
  Failure failure_;
  calls::Tally before_, after_;
  Sample usual_, whole_;
  std::vector<int64_t> bad_steps_;
};

// Returns whether a backend has become slow for its old Pods or other callers too.
bool judge_caller(const Facts& facts, const Callers& all, const Caller& caller, JudgedCalls* out) {
  bool has_slow_backend = false;
  std::vector<Failure> failures(calls::kHardFailures.begin(), calls::kHardFailures.end());
  failures.insert(failures.end(), {Failure::kRejected, Failure::kSlow});
  for (const auto& [peer, link] : caller.links) {
    const calls::Peer* meant = peer.type == PeerType::kService ? &peer : caller.lost;
    if (!caller.is_changed() && !caller.calls_changed(meant)) continue;
    const calls::Tally after = sum_of(link.after);
    out->count += after.calls();
    // A caller that backs off fails only a few times in a short watch, which must then go on.
    const bool is_cut_off = caller.lost != nullptr && successes_of(after) == 0;
    for (Failure failure : failures) {
      if (sample_of(after, failure).bad < (is_cut_off ? 1 : kMinBadRequests)) continue;
      const CallCase one(facts, all, caller, peer, failure);
      if (auto verdict = one.run()) out->verdicts.push_back(*std::move(verdict));
      has_slow_backend |= one.is_slow_for_all();
    }
  }
  return has_slow_backend;
}

}  // namespace

JudgedCalls judge_calls(const Facts& facts) {
  JudgedCalls out;
  if (facts.calls.empty()) return out;
  bool has_slow_backend = false;
  for (auto& [ns, callers] : callers_by_namespace(facts)) {
    for (auto& [name, caller] : callers) {
      caller.lost = find_lost(facts, caller);
      has_slow_backend |= judge_caller(facts, callers, caller, &out);
    }
  }
  // A changed workload passes the failures of its own backend on to its callers.
  auto is_shared = [](const Verdict& one) {
    return one.outcome == Outcome::kUnproven && one.rule != kNoBaseline && !one.workloads.empty();
  };
  if (std::ranges::any_of(out.verdicts, is_shared))
    std::erase_if(out.verdicts, [](const Verdict& one) { return one.workloads.empty(); });
  for (Verdict& one : out.verdicts) {
    if (!has_slow_backend || one.outcome != Outcome::kBad || !one.workloads.empty()) continue;
    one.outcome = Outcome::kUnproven;
    one.rule = "BackendFails";
    one.predicate += ", but a backend of the changed Pods is slow for other Pods too";
  }
  return out;
}

}  // namespace kubus::verdict
