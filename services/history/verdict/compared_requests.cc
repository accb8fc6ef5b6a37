// The change is to blame if the requests after it are clearly worse than the baseline and than
// those of old Pods, have been so from their start, and still are.
#include "services/history/verdict/compared_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <ranges>

#include "services/common/kinds/requests/comparison.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/requests/rise.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/verdict/object_rules.h"

namespace kubus::verdict {
namespace {

using requests::Sample;
using requests::Tally;

constexpr std::string_view kGoodAtFirst = "GoodAtFirst";

bool has_new_pods(const Facts& facts) {
  return std::ranges::any_of(facts.subjects, [](const auto& one) {
    return std::ranges::any_of(one.second.rollout.pods, &releases::PodLife::is_new);
  });
}

// Whether a change of the object affects Pods that stay, and its revert ends that effect.
bool reaches_old_pods(const ObjectKey& key) {
  const std::string_view resource = key.kind->builtin_resource();
  return resource == "networkpolicies" || resource == "services" || requests::is_route(resource) ||
         diagnosis::is_custom(*key.kind);
}

// One way in which requests go wrong.
struct Symptom {
  requests::Signal signal;  // whose reason and limit it has
  const char* verb;         // "fails"
  std::function<Sample(const Tally&)> count;
  double least = 0;  // a smaller share is normal for some releases
  // Scanners and logins get such answers too, so they count only if they replace those with 2xx.
  bool must_displace = false;
  bool may_be_meant = false;  // so it withholds the approval, but causes no revert
};

std::vector<Symptom> symptoms_of(const Facts& facts, bool tested, const Tally& past,
                                 const requests::Limits& limits) {
  using enum requests::Signal;
  constexpr double kThird = 1.0 / 3, kSlowShare = 0.1, kLastingShare = 0.05, kNearlyAll = 0.8,
                   kUsualQuantile = 0.9;
  constexpr uint64_t kSlowMs = 1000;
  auto beside_good = [](uint64_t bad, const Tally& t) { return Sample{bad, bad + t.successes()}; };
  // New Pods drop some pages, such as scripts with a hash in their name.
  const double least_missing = has_new_pods(facts) ? kThird : 0;
  const Symptom errors{kErrors, "fails",
                       [=](const Tally& t) { return beside_good(t.errors(), t); }};
  auto missing = [=](const Tally& t) { return beside_good(t.missing_pages, t); };
  if (tested) return {errors, {kMissingPages, "lacks the expected page for", missing, kThird}};
  std::vector<Symptom> out{
      errors,
      {kMissingPages, "lacks the page for", missing, least_missing},
      {kMissingPages, "refuses", [=](const Tally& t) { return beside_good(t.client_errors(), t); },
       kThird, true},
      {kMissingPages, "redirects",
       [](const Tally& t) {
         return Sample{t.statuses[2], t.successes()};
       },
       kNearlyAll, true}};
  // New Pods are often slow for a while.
  if (!facts.time_is_over) return out;
  // By now, clients have stopped asking for the pages that only the old ones named.
  out.push_back({.signal = kMissingPages,
                 .verb = "still lacks the page for",
                 .count = missing,
                 .least = kLastingShare,
                 .may_be_meant = true});
  size_t usual = requests::bucket_of(static_cast<uint64_t>(past.quantile_ms(kUsualQuantile)));
  size_t bucket = limits.of(kLatency).share ? limits.of(kLatency).bucket
                                            : std::max(usual + 1, requests::bucket_of(kSlowMs));
  out.push_back({kLatency, "is slow for",
                 [=](const Tally& t) {
                   return Sample{std::min(t.slower_than(bucket), t.total()), t.total()};
                 },
                 kSlowShare});
  return out;
}

// One symptom of one rule.
class RequestCase {
 public:
  RequestCase(const Facts& facts, const RuleName& name, const RuleSamples& samples,
              const Symptom& symptom)
      : facts_(facts),
        name_(name),
        samples_(samples),
        symptom_(symptom),
        baseline_(since_recovery()),
        whole_(count(sum_of(samples.after))),
        worst_(std::ranges::max(whole_, count(sum_of(samples.after, facts.now - kRecentSeconds)),
                                {}, &Sample::share)) {
    for (const auto& [workload, tally] : samples.of_new_pods) renewed_.insert(workload);
    if (!renewed_.empty()) old_ = count(sum_of(samples.old));
    usual_ = old_pods_fail() ? baseline_ : baseline_ + old_;
    for (const auto& [start, tally] : samples.after) {
      if (count(tally).bad == 0) continue;
      first_bad_ = std::min(first_bad_, start);
      last_bad_ = start;
    }
  }

  Verdict run() const {
    using enum Outcome;
    using Row = Rule<RequestCase>;
    static constexpr std::array kRules{
        Row{"MayPass", kWaiting, &RequestCase::needs_more_tests},
        Row{"", kGood, &RequestCase::is_no_worse},
        Row{"MayPass", kWaiting, &RequestCase::may_pass},
        Row{"NoBaseline", kUnproven, &RequestCase::lacks_baseline, "and had no good answer before"},
        Row{"FailedBefore", kUnproven, &RequestCase::failed_before,
            "but that began before the change"},
        Row{"OldPodsFail", kUnproven, &RequestCase::is_fault_shared, "but the old Pods failed too"},
        Row{"Scanner", kUnproven, &RequestCase::has_scanner,
            "but a client came that asks for what doesn't exist"},
        Row{kGoodAtFirst, kUnproven, &RequestCase::was_good_at_first, "but answered well at first"},
        Row{"OtherChange", kUnproven, &RequestCase::follows_other_change,
            "but another change in the namespace came before that"},
        Row{"PageRemoved", kUnproven, &RequestCase::may_be_meant, "which used to be answered"},
        Row{"RequestsWorse", kBad, nullptr, "against {} without the change"}};
    const Row& rule = *std::find_if(kRules.begin(), std::prev(kRules.end()),
                                    [this](const Row& one) { return (this->*one.applies)(); });
    if (rule.outcome == kGood) return {};
    const auto reason = diagnosis::kRequestReasons.at(static_cast<size_t>(symptom_.signal));
    return {rule.outcome,   rule.name, name_.key(), std::string(name_of(reason)),
            sentence(rule), renewed_};
  }

 private:
  static constexpr int64_t kRecentSeconds = 60, kCalmSeconds = 20, kConnectSeconds = 16;
  // As requests::evidence_of_difference() returns it.
  static constexpr double kWeakEvidence = 4, kStrongEvidence = 9;

  std::string sentence(const Rule<RequestCase>& rule) const {
    const std::string what = name_.tested ? "test requests for " + name_.rule : "requests";
    // Without numbers, a Guard needn't write its status at each poll.
    if (rule.outcome == Outcome::kWaiting)
      return fmt::format("{} {}, which may pass", symptom_.verb, what);
    return fmt::format(
        "{} {} of {} {}, {}", symptom_.verb, worst_.bad, worst_.all, what,
        fmt::format(fmt::runtime(rule.predicate), requests::percent_text(usual_.share())));
  }

  // ---- the conditions of the rules, in their order ----

  bool needs_more_tests() const {
    return name_.tested && whole_.bad == whole_.all && whole_.bad < requests::kMinBadRequests &&
           facts_.now - last_bad_ <= kConnectSeconds;
  }

  bool is_no_worse() const {
    constexpr double kOutageShare = 0.8;
    // A test that is repeated every two seconds needs more evidence than the one at the end. And a
    // few requests are baseline enough for an outage.
    double evidence = kStrongEvidence;
    if (facts_.time_is_over || worst_.share() > kOutageShare) evidence = kWeakEvidence;
    if (facts_.time_is_over && worst_.share() > kOutageShare) evidence = 0;
    if (worst_.share() <= symptom_.least || !is_clearly_worse(worst_, usual_, evidence))
      return true;
    const Sample last = count(sum_of(samples_.after, facts_.now - kCalmSeconds));
    const bool has_stopped = (last.bad == 0 && last.all > 0 && facts_.time_is_over) ||
                             !is_bad_at_edge(std::views::reverse(samples_.after), worst_.share());
    return has_stopped || (symptom_.must_displace && !displaces());
  }

  // A Pod without a probe refuses connections until its program listens, and callers need a moment
  // to find a backend again. An answer of 500 by a new Pod needs no such patience.
  bool may_pass() const {
    constexpr int64_t kAnswerSeconds = 4;
    const bool unreachable = is_unreachable(sum_of(samples_.after));
    const bool answers =
        !renewed_.empty() && !unreachable && symptom_.signal != requests::Signal::kLatency;
    const bool boots = facts_.running_since > facts_.changed_at && !old_pods_answer() &&
                       facts_.now < facts_.running_since + kRebootSeconds;
    if (boots ||
        (facts_.now < awaits_backend_until(facts_, renewed_) && (!answers || !facts_.time_is_over)))
      return true;
    if (facts_.time_is_over && facts_.now - last_bad_ > kCalmSeconds) return false;
    const int64_t lasted = last_bad_ - first_bad_;
    if (!name_.tested) return lasted < (answers ? kAnswerSeconds : kConnectSeconds);
    // A failed test request harms no visitor, so a program gets more time to start.
    if (unreachable && has_new_pods(facts_)) return !facts_.time_is_over || lasted < kRecentSeconds;
    return lasted < (facts_.time_is_over ? kConnectSeconds : kRecentSeconds);
  }

  bool lacks_baseline() const { return usual_.all == 0; }

  bool failed_before() const {
    if (old_pods_answer() || facts_.follows_bad) return false;
    for (const auto& [key, subject] : facts_.subjects) {
      if ((renewed_.empty() || renewed_.contains(key)) &&
          replaces_crashing_release(facts_, subject))
        return true;
    }
    // Seeks failures that began shortly before the change, and lasted until then.
    Sample last;
    for (const auto& [start, tally] : std::views::reverse(samples_.baseline)) {
      last = last + count(tally);
      if (start < facts_.changed_at - kRecentSeconds || count(tally).bad == 0 ||
          last.all > baseline_.all)
        break;
      if (is_clearly_worse(last, baseline_ - last, kStrongEvidence)) return true;
    }
    return false;
  }

  // The old Pods can also fail by the change, as when it breaks their backend.
  bool is_fault_shared() const {
    auto affects_old_pods = [](const ObjectKey& key) {
      return reaches_old_pods(key) || key.kind->builtin_resource() == "jobs";
    };
    auto is_other_rollout = [&](const auto& entry) {
      return entry.second.rollout.rolls() && !renewed_.contains(entry.first);
    };
    return old_pods_fail() && !facts_.follows_bad &&
           std::ranges::none_of(facts_.written, affects_old_pods) &&
           std::ranges::none_of(facts_.subjects, is_other_rollout);
  }

  // Whether more requests with 4xx have come than there are errors. Some odd requests make any
  // version fail.
  bool has_scanner() const {
    auto refused = [](const Tally& t) {
      return Sample{t.client_errors() - std::min(t.missing_pages, t.client_errors()), t.total()};
    };
    const Sample now = refused(sum_of(samples_.after));
    return symptom_.signal == requests::Signal::kErrors && !old_pods_answer() &&
           now.bad > whole_.bad &&
           is_clearly_worse(now, refused(sum_of(samples_.baseline)), kWeakEvidence);
  }

  bool was_good_at_first() const {
    return !old_pods_answer() && !is_bad_at_edge(samples_.after, whole_.share());
  }

  // An explanation separates the causes of visitors' failures, but has no test requests.
  bool follows_other_change() const {
    return name_.tested && !old_pods_answer() && facts_.other_change_at <= first_bad_;
  }

  bool may_be_meant() const { return symptom_.may_be_meant; }

  // ---- what the conditions share ----

  Sample count(const Tally& tally) const { return symptom_.count(tally); }
  bool old_pods_fail() const { return old_.bad > 1 && 2 * old_.share() > worst_.share(); }

  // Whether old Pods answer well right now, which rules out every cause but the change.
  bool old_pods_answer() const {
    const int64_t since = std::max(facts_.now - kConnectSeconds, facts_.running_since);
    const Sample recent = count(sum_of(samples_.old, since));
    return !renewed_.empty() && !old_pods_fail() && requests::rules_out(recent.all, worst_.share());
  }

  // Whether answers with 2xx have become rarer by at least half of the bad share.
  bool displaces() const {
    if (old_pods_answer() && settled_at(facts_) > facts_.now) return true;
    auto rate = [](const Steps& steps, int64_t from, int64_t to) {
      return static_cast<double>(sum_of(steps, from).statuses[1]) /
             static_cast<double>(std::max<int64_t>(1, to - from));
    };
    // The metrics of the last interval are still on their way.
    const int64_t end = facts_.now - requests::kIntervalSeconds, from = end - kConnectSeconds;
    const Steps& baseline = samples_.baseline;
    if (baseline.empty() || settled_at(facts_) > from) return false;
    const int64_t earlier = std::max(baseline.begin()->first, facts_.changed_at - kRecentSeconds);
    return rate(samples_.after, from, end) <
           (1 - worst_.share() / 2) * rate(baseline, earlier, facts_.changed_at);
  }

  static bool is_clearly_worse(const Sample& sample, const Sample& baseline, double evidence) {
    constexpr double kMargin = 0.01;
    return sample.bad >= requests::kMinBadRequests && has_risen(sample, baseline, kMargin) &&
           evidence_of_difference(sample, baseline) >= evidence;
  }

  // An outage that is over, such as that of the last release, is no baseline. So this seeks the end
  // of the past that is most clearly better than the rest.
  Sample since_recovery() const {
    const Sample all = count(sum_of(samples_.baseline));
    Sample out = all, last;
    double best = kStrongEvidence;
    for (const auto& [start, tally] : std::views::reverse(samples_.baseline)) {
      last = last + count(tally);
      if (!is_clearly_worse(all - last, last, best)) continue;
      best = evidence_of_difference(all - last, last);
      out = last;
    }
    return out;
  }

  // Inspects as many of the first steps as should have several bad requests with that share.
  template <class Range>
  bool is_bad_at_edge(const Range& steps, double share) const {
    constexpr double kExpected = 6;
    Sample edge;
    for (const auto& [start, tally] : steps) {
      edge = edge + count(tally);
      if (static_cast<double>(edge.all) * share >= kExpected) break;
    }
    return edge.share() > usual_.share() + (share - usual_.share()) / 4;
  }

  const Facts& facts_;
  const RuleName& name_;
  const RuleSamples& samples_;
  const Symptom& symptom_;
  std::set<ObjectKey> renewed_;  // the workloads whose new Pods have got requests
  // `worst_` is `whole_` or its last minute. It is compared with `usual_`.
  Sample baseline_, whole_, worst_, old_, usual_;
  int64_t first_bad_ = INT64_MAX, last_bad_ = 0;
};

}  // namespace

std::vector<Verdict> judge_requests(const Facts& facts, const RuleName& name,
                                    const RuleSamples& samples) {
  std::vector<Verdict> out;
  const requests::Limits limits = facts.limits_of(name.route);
  for (Symptom& symptom : symptoms_of(facts, name.tested, sum_of(samples.baseline), limits)) {
    const requests::Limit& limit = limits.of(symptom.signal);
    if (limit.off) continue;
    symptom.least = std::max(symptom.least, limit.share.value_or(0));
    Verdict one = RequestCase(facts, name, samples, symptom).run();
    // Slowness that the change hasn't caused is no failure.
    const bool slow = symptom.signal == requests::Signal::kLatency;
    if (one.outcome == Outcome::kBad || (one.outcome != Outcome::kGood && !slow))
      out.push_back(std::move(one));
  }
  return out;
}

std::optional<Verdict> judge_old_pods(const Facts& facts, const RuleName& name,
                                      const RuleSamples& samples) {
  if (!facts.time_is_over || facts.follows_bad || !samples.after.empty()) return std::nullopt;
  auto has_served = [](const releases::PodLife& pod) { return pod.is_new && pod.first_ready != 0; };
  auto is_left = [](const releases::PodLife& pod) { return !pod.is_new && pod.ending_since == 0; };
  bool is_stalled = false, has_rolled_out = false, calls_changed_backend = false;
  for (const auto& [key, subject] : facts.subjects) {
    const bool serves = std::ranges::any_of(subject.rollout.pods, has_served);
    // A rollout that advances shows soon whether the new Pods work.
    if (subject.tenure.taken || (serves && subject.rollout.is_under_way())) return std::nullopt;
    const bool stalls = subject.rollout.is_under_way() && can_restart(*key.kind);
    // The callers of a workload whose Pods are gone fail for that reason, which a revert ends.
    if (stalls && subject.before.serving > 0 && std::ranges::none_of(subject.rollout.pods, is_left))
      return std::nullopt;
    is_stalled |= stalls;
    has_rolled_out |= serves;
    calls_changed_backend |= !serves && !subject.watched.backends.empty();
  }
  if (!is_stalled) return std::nullopt;
  const bool revert_helps = std::ranges::any_of(facts.written, reaches_old_pods) ||
                            (has_rolled_out && calls_changed_backend);
  for (Verdict& one :
       judge_requests(facts, name, {.baseline = samples.baseline, .after = samples.old})) {
    // A migration can begin long after the change, and makes the old Pods slow while it runs.
    if ((one.outcome != Outcome::kBad && one.rule != kGoodAtFirst) ||
        one.reason == name_of(diagnosis::Reason::kRequestsSlow))
      continue;
    one.predicate += ". Only old Pods serve, because no new Pod is ready";
    // Otherwise a revert would remove the only Pods that can still repair the site.
    if (one.outcome == Outcome::kBad && revert_helps) return one;
    one.outcome = Outcome::kUnproven;
    one.rule = kOldPodsBroken;
    return one;
  }
  return std::nullopt;
}

std::set<std::string> sound_rules(const Facts& facts, const std::string& ns) {
  constexpr uint64_t kAnswersPerError = 20;
  std::set<std::string> out;
  for (const auto& [name, rule] : samples_of(facts)) {
    // The newest requests count, because an earlier release may have failed.
    Tally last;
    for (const auto& [start, tally] : std::views::reverse(rule.baseline)) {
      if (last.total() < 3 * kAnswersPerError) last += tally;
    }
    if (rule.watched && !rule.is_new && !name.tested && name.route.ns == ns &&
        last.successes() >= kAnswersPerError * std::max<uint64_t>(1, last.errors()))
      out.insert(name.key().str() + " " + name.rule);
  }
  return out;
}

}  // namespace kubus::verdict
