// The requests of each rule fall into three parts. The past came before the change. The sample
// shows the change's effect: what new Pods answered, and everything once the rollouts had finished.
// The rest, during a rollout, is either that of old Pods, or failed at no Pod, as a strategy may
// permit. The change is to blame if the sample is clearly worse than the other two, has been so
// from its start, and still is.
#include "services/history/verdict/compared_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <ranges>

#include "services/common/kinds/kept/query.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/requests/rise.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/explanation/request_findings.h"

namespace kubus::verdict {
namespace {

using requests::Tally;
using Steps = std::map<int64_t, Tally>;  // by their start

constexpr uint64_t kMinBad = 5;  // fewer bad requests prove nothing

struct Count {
  uint64_t bad = 0, all = 0;
  double share() const { return requests::share_of(bad, all); }
  Count operator+(const Count& other) const { return {bad + other.bad, all + other.all}; }
  // The logarithm of how likely these requests are with their own share.
  double fit() const {
    double p = share();
    return p <= 0 || p >= 1
               ? 0
               : static_cast<double>(all) * (p * std::log(p) + (1 - p) * std::log(1 - p));
  }
};

Tally sum_of(const Steps& steps, int64_t since = 0) {
  Tally out;
  for (auto at = steps.lower_bound(since); at != steps.end(); ++at) out += at->second;
  return out;
}

using RuleName = std::pair<requests::RouteName, std::string>;
constexpr uint64_t kSoundAnswers = 20;

std::string text_of_rule(const RuleName& name) {
  return explanation::route_key(name.first).str() + " " + name.second;
}

struct RuleSteps {
  Steps past, past_without_pod, old, sample;
  bool watched = false;
  bool recalled = false;        // its past is lost, but for the fact that it was sound
  std::set<ObjectKey> renewed;  // the workloads whose new Pods are in the sample
};

// Returns since when all requests show the change's effect.
int64_t settled_at(const Facts& facts) {
  int64_t out = std::max(facts.changed_at, facts.resumed_at);
  for (const auto& [key, subject] : facts.subjects) {
    if (!subject.rolls || !subject.now.object) continue;
    if (subject.finished_at == 0) return INT64_MAX;
    out = std::max(out, subject.finished_at);
  }
  return out + 1;
}

// Sorts the rows of all figures.
class Sorter {
 public:
  explicit Sorter(const Facts& facts) : facts_(facts), settled_(settled_at(facts)) {
    for (const auto& [key, subject] : facts.subjects) {
      for (const auto& [name, created] : subject.new_pods)
        new_pods_[{key.ns, name}] = {key, created};
      for (const PodFacts& pod : subject.now.pods) {
        if (subject.resumed && pod.created < facts.changed_at) survivors_.emplace(key.ns, pod.name);
      }
    }
    for (const requests::Figures& one : facts.figures) {
      for (const auto& [place, tally] : one.rows) add(one, place, tally);
    }
    for (auto& [name, rule] : rules) {
      rule.recalled = rule.past.empty() && facts.sound_rules.contains(text_of_rule(name));
      if (rule.recalled) rule.past[facts.changed_at - 1].statuses[1] = kSoundAnswers;
    }
  }

  std::map<RuleName, RuleSteps> rules;
  std::map<requests::RouteName, Steps> past_of_route;

 private:
  void add(const requests::Figures& one, const requests::Place& place, const Tally& tally) {
    // The Ingress's own redirects show nothing of the application.
    if (place.service.empty() && tally.successes() == tally.total()) return;
    RuleSteps& rule = rules[{one.route, place.rule}];
    size_t slash = place.service.find('/');
    std::string ns = slash == std::string::npos ? one.route.ns : place.service.substr(0, slash);
    if (!rule.watched && seen_.emplace(one.route, place).second)
      rule.watched = is_watched(one.route, ns, place);
    auto pod = new_pods_.find({ns, place.pod});
    // A StatefulSet gives its new Pod the name of the old one.
    if (pod != new_pods_.end() && one.start + one.seconds > pod->second.second) {
      rule.renewed.insert(pod->second.first);
      rule.sample[one.start] += tally;
    } else if (one.start < facts_.changed_at) {
      (place.pod.empty() ? rule.past_without_pod : rule.past)[one.start] += tally;
      if (!place.pod.empty()) past_of_route[one.route][one.start] += tally;
    } else if (one.start >= settled_) {
      rule.sample[one.start] += tally;
    } else if (facts_.resumed_at == 0 ? !place.pod.empty() : survivors_.contains({ns, place.pod})) {
      rule.old[one.start] += tally;
    }
  }

  bool is_watched(const requests::RouteName& route, const std::string& ns,
                  requests::Place place) const {
    place.service.erase(0, place.service.find('/') + 1);
    return std::ranges::any_of(facts_.subjects, [&](const auto& entry) {
      const auto& [key, subject] = entry;
      if (!subject.watched.has_requests()) return false;
      return key == explanation::route_key(route) ||
             (key.ns == ns &&
              requests::counts_for(place, kept::owner_name(key.kind->kind, key.name)));
    });
  }

  const Facts& facts_;
  int64_t settled_;
  std::map<std::pair<std::string, std::string>, std::pair<ObjectKey, int64_t>> new_pods_;
  // The old Pods that have outlasted a later release. Other Pods may be that release's.
  std::set<std::pair<std::string, std::string>> survivors_;
  std::set<std::pair<requests::RouteName, requests::Place>> seen_;
};

// One way in which requests go wrong.
struct Symptom {
  requests::Signal signal;  // whose reason and limit it has
  const char* verb;         // "fails"
  std::function<Count(const Tally&)> count;
  double least = 0;  // a smaller share is normal for some releases
  // Scanners and logins get such answers too, so they count only if they replace those with 2xx.
  bool must_displace = false;
  bool may_be_meant = false;  // so it withholds the approval, but causes no revert
};

std::vector<Symptom> symptoms_of(const Facts& facts, const Tally& past,
                                 const requests::Limits& limits) {
  using enum requests::Signal;
  constexpr double kThird = 1.0 / 3, kSlowShare = 0.1, kLastingShare = 0.05, kNearlyAll = 0.8,
                   kUsualQuantile = 0.9;
  constexpr uint64_t kSlowMs = 1000;
  auto beside_good = [](uint64_t bad, const Tally& t) { return Count{bad, bad + t.successes()}; };
  // New Pods drop some pages, such as scripts with a hash in their name.
  bool renews = std::ranges::any_of(facts.subjects,
                                    [](const auto& one) { return !one.second.new_pods.empty(); });
  std::vector<Symptom> out{
      {kErrors, "fails", [=](const Tally& t) { return beside_good(t.errors(), t); }},
      {kMissingPages, "lacks the page for",
       [=](const Tally& t) { return beside_good(t.missing_pages, t); }, renews ? kThird : 0},
      {kMissingPages, "refuses", [=](const Tally& t) { return beside_good(t.client_errors(), t); },
       kThird, true},
      {kMissingPages, "redirects",
       [](const Tally& t) {
         return Count{t.statuses[2], t.successes()};
       },
       kNearlyAll, true}};
  // New Pods are often slow for a while.
  if (!facts.time_is_over) return out;
  // By now, clients have stopped asking for the pages that only the old ones named.
  out.push_back({.signal = kMissingPages,
                 .verb = "still lacks the page for",
                 .count = out[1].count,
                 .least = kLastingShare,
                 .may_be_meant = true});
  size_t usual = requests::bucket_of(static_cast<uint64_t>(past.quantile_ms(kUsualQuantile)));
  size_t bucket = limits.of(kLatency).share ? limits.of(kLatency).bucket
                                            : std::max(usual + 1, requests::bucket_of(kSlowMs));
  out.push_back({kLatency, "is slow for",
                 [=](const Tally& t) {
                   return Count{std::min(t.slower_than(bucket), t.total()), t.total()};
                 },
                 kSlowShare});
  return out;
}

// Judges one symptom of one rule.
class Comparison {
 public:
  Comparison(const Facts& facts, const RuleSteps& rule, const Steps& past, const Symptom& symptom,
             double limit)
      : facts_(facts),
        rule_(rule),
        past_steps_(past),
        symptom_(symptom),
        least_(std::max(limit, symptom.least)) {
    past_ = since_recovery(past);
    // Seeks failures that began shortly before the change, and lasted until then.
    Count last;
    for (const auto& [start, tally] : std::views::reverse(past)) {
      if (start < facts.changed_at - kRecentSeconds || count(tally).bad == 0 ||
          last.all + count(tally).all > past_.all)
        break;
      last = last + count(tally);
      began_before_ |=
          is_clearly_worse(last, {past_.bad - last.bad, past_.all - last.all}, kStrongEvidence);
    }
    old_ = count(sum_of(rule.renewed.empty() ? Steps() : rule.old));
    whole_ = count(sum_of(rule.sample));
    recent_ = count(sum_of(rule.sample, facts.now - kRecentSeconds));
  }

  Verdict run() const {
    const Count& worst = recent_.share() > whole_.share() ? recent_ : whole_;
    bool old_fail_too = old_.bad > 1 && 2 * old_.share() > worst.share();
    Count usual = old_fail_too ? past_ : past_ + old_;
    // A few requests are measure enough for an outage. And a test that is repeated every two
    // seconds needs more evidence than the one at the end.
    bool outage = worst.share() > kOutageShare;
    double evidence = facts_.time_is_over ? (outage ? 0 : kWeakEvidence)
                                          : (outage ? kWeakEvidence : kStrongEvidence);
    if (worst.share() <= least_ || !is_clearly_worse(worst, usual, evidence) ||
        has_stopped(worst.share(), usual.share()))
      return {};
    bool beside = !rule_.renewed.empty() && !old_fail_too &&
                  requests::rules_out(count(sum_of(rule_.old, facts_.now - kRecentSeconds / 4)).all,
                                      worst.share());
    if (symptom_.must_displace && !(beside && !has_finished()) && !displaces(worst.share()))
      return {};
    auto with = [&](Outcome outcome, const std::string& remark) {
      return Verdict{
          outcome,
          {},
          std::string(name_of(diagnosis::kRequestReasons.at(static_cast<size_t>(symptom_.signal)))),
          fmt::format("{} {} of {} requests, {}", symptom_.verb, worst.bad, worst.all, remark)};
    };
    // Of a recalled past, only the lack of errors is known.
    bool unknown = rule_.recalled && !beside && symptom_.signal != requests::Signal::kErrors;
    if (unknown) return with(Outcome::kUnproven, "but the figures from before are lost");
    if (usual.all == 0) return with(Outcome::kUnproven, "and had none before");
    if (old_fail_too && changes_only_its_pods() && !facts_.follows_bad)
      return with(Outcome::kUnproven, "but the old Pods failed too");
    if (symptom_.signal == requests::Signal::kErrors && !beside && has_scanner())
      return with(Outcome::kUnproven, "but a client came that asks for what doesn't exist");
    if (!beside && began_before_ && !facts_.follows_bad)
      return with(Outcome::kUnproven, "but that began before the change");
    if (!beside && !is_bad_at_edge(rule_.sample, whole_.share(), usual.share()))
      return with(Outcome::kUnproven, "but answered well at first");
    bool boots = rule_.recalled && !beside && facts_.now < facts_.awake_since + kRebootSeconds;
    if (boots || !has_lasted()) {
      // Without numbers, a Guard needn't write its status at each look.
      Verdict out = with(Outcome::kWaiting, "");
      out.predicate = fmt::format("{} requests, which may pass", symptom_.verb);
      return out;
    }
    if (symptom_.may_be_meant) return with(Outcome::kUnproven, "which used to be answered");
    return with(Outcome::kBad, fmt::format("against {} without the change",
                                           requests::percent_text(usual.share())));
  }

 private:
  static constexpr int64_t kRecentSeconds = 60;
  // Logarithms of how much likelier the requests are with two shares than with one.
  static constexpr double kWeakEvidence = 4, kStrongEvidence = 9;
  static constexpr double kOutageShare = 0.8;

  Count count(const Tally& tally) const { return symptom_.count(tally); }

  // Whether more requests with 4xx have come than there are errors. Some odd requests make any
  // version fail.
  bool has_scanner() const {
    auto refused = [](const Tally& t) {
      return Count{t.client_errors() - std::min(t.missing_pages, t.client_errors()), t.total()};
    };
    Count is = refused(sum_of(rule_.sample));
    return is.bad > whole_.bad && is_clearly_worse(is, refused(sum_of(past_steps_)), kWeakEvidence);
  }

  bool has_finished() const { return settled_at(facts_) <= facts_.now; }

  // Whether answers with 2xx have become rarer by at least half of that share.
  bool displaces(double share) const {
    constexpr int64_t kLastSeconds = 16;
    auto rate = [](const Steps& steps, int64_t from, int64_t to) {
      return static_cast<double>(sum_of(steps, from).statuses[1]) /
             static_cast<double>(std::max<int64_t>(1, to - from));
    };
    // The figures of the last interval are still on their way.
    int64_t end = facts_.now - requests::kIntervalSeconds, from = end - kLastSeconds;
    if (past_steps_.empty() || rule_.recalled || settled_at(facts_) > from) return false;
    int64_t earlier = std::max(past_steps_.begin()->first, facts_.changed_at - kRecentSeconds);
    return rate(rule_.sample, from, end) <
           (1 - share / 2) * rate(past_steps_, earlier, facts_.changed_at);
  }

  static bool is_clearly_worse(const Count& is, const Count& was, double evidence) {
    constexpr double kMargin = 0.01;
    return is.bad >= kMinBad &&
           is.share() >= std::min(2 * was.share(), (1 + was.share()) / 2) + kMargin &&
           is.fit() + was.fit() - (is + was).fit() >= evidence;
  }

  // An outage that is over, such as that of the last release, is no measure. So this seeks the end
  // of the past that is most clearly better than the rest.
  Count since_recovery(const Steps& past) const {
    Count all = count(sum_of(past)), out = all, last;
    double best = all.fit() + kStrongEvidence;
    for (const auto& [start, tally] : std::views::reverse(past)) {
      last = last + count(tally);
      Count rest{all.bad - last.bad, all.all - last.all};
      if (!is_clearly_worse(rest, last, 0) || rest.fit() + last.fit() <= best) continue;
      best = rest.fit() + last.fit();
      out = last;
    }
    return out;
  }

  // Looks at as many of the first steps as should have several bad requests.
  template <class Range>
  bool is_bad_at_edge(const Range& steps, double share, double usual) const {
    constexpr double kExpected = 6;
    Count edge;
    for (const auto& [start, tally] : steps) {
      edge = edge + count(tally);
      if (static_cast<double>(edge.all) * share >= kExpected) break;
    }
    return edge.share() > usual + (share - usual) / 4;
  }

  bool has_stopped(double share, double usual) const {
    constexpr int64_t kCalmSeconds = 20;
    Count last = count(sum_of(rule_.sample, facts_.now - kCalmSeconds));
    return (last.bad == 0 && last.all > 0 && facts_.time_is_over) ||
           !is_bad_at_edge(std::views::reverse(rule_.sample), share, usual);
  }

  // A Pod without a probe refuses connections until its program listens, and callers need a moment
  // to find a backend again. An answer of 500 by a new Pod needs no such patience.
  bool has_lasted() const {
    constexpr int64_t kAnswerSeconds = 4, kConnectSeconds = 16;
    constexpr uint16_t kInternalError = 500;
    int64_t first = INT64_MAX, last = 0;
    for (const auto& [start, tally] : rule_.sample) {
      if (count(tally).bad == 0) continue;
      first = std::min(first, start);
      last = start;
    }
    bool answers = !rule_.renewed.empty() && symptom_.signal != requests::Signal::kLatency &&
                   sum_of(rule_.sample).last_error <= kInternalError;
    return last - first >= (answers ? kAnswerSeconds : kConnectSeconds) ||
           (facts_.time_is_over && facts_.now - last > kConnectSeconds);
  }

  // Otherwise the old Pods can fail by the change too, as when it breaks their backend.
  bool changes_only_its_pods() const {
    return std::ranges::all_of(facts_.written,
                               [&](const ObjectKey& key) {
                                 std::string_view resource = key.kind->builtin_resource();
                                 return resource != "networkpolicies" && resource != "jobs" &&
                                        resource != "services" && !requests::is_route(resource) &&
                                        !diagnosis::is_custom(*key.kind);
                               }) &&
           std::ranges::all_of(facts_.subjects, [&](const auto& entry) {
             return !entry.second.rolls || rule_.renewed.contains(entry.first);
           });
  }

  const Facts& facts_;
  const RuleSteps& rule_;
  const Steps& past_steps_;
  const Symptom& symptom_;
  double least_;
  bool began_before_ = false;
  Count past_, old_, whole_, recent_;
};

// Returns a verdict for each symptom that the rule has.
std::vector<Verdict> judge_rule(const Facts& facts, Sorter& sorted, const RuleName& name) {
  const RuleSteps& rule = sorted.rules.at(name);
  std::vector<Verdict> out;
  // A rule that is new has only the past of its route.
  const Steps& past = !rule.past.empty()               ? rule.past
                      : !rule.past_without_pod.empty() ? rule.past_without_pod
                                                       : sorted.past_of_route[name.first];
  requests::Limits limits =
      facts.limits.contains(name.first) ? facts.limits.at(name.first) : requests::Limits();
  for (const Symptom& symptom : symptoms_of(facts, sum_of(past), limits)) {
    const requests::Limit& limit = limits.of(symptom.signal);
    Verdict one = limit.off ? Verdict()
                            : Comparison(facts, rule, past, symptom, limit.share.value_or(0)).run();
    // Slowness that the change hasn't caused is no failure.
    bool slow = symptom.signal == requests::Signal::kLatency;
    if (one.outcome == Outcome::kGood || (slow && one.outcome != Outcome::kBad)) continue;
    one.subject = explanation::route_key(name.first);
    one.workloads = rule.renewed;
    out.push_back(std::move(one));
  }
  return out;
}

// Whether the rule was in use, and no other route answers for it now.
bool is_abandoned(const Facts& facts, const Sorter& sorted, const RuleName& name) {
  constexpr int64_t kLastSeconds = 60;
  constexpr uint64_t kInUse = 10;
  auto replaces = [&](const auto& other) {
    return (other.first.second == name.second || other.second.past.empty()) &&
           sum_of(other.second.sample).successes() > 0;
  };
  return sum_of(sorted.rules.at(name).past, facts.changed_at - kLastSeconds).successes() >=
             kInUse &&
         std::ranges::none_of(sorted.rules, replaces);
}

}  // namespace

std::vector<Verdict> judge_requests(const Facts& facts, uint64_t* judged) {
  std::vector<Verdict> out;
  Sorter sorted(facts);
  Tally all, before;
  std::optional<ObjectKey> failing;
  for (const auto& [name, rule] : sorted.rules) {
    if (!rule.watched) continue;
    ObjectKey route = explanation::route_key(name.first);
    Tally sample = sum_of(rule.sample);
    all += sample;
    if (!rule.recalled) before += sum_of(rule.past);
    bool is_off = facts.limits.contains(name.first) &&
                  facts.limits.at(name.first).of(requests::Signal::kErrors).off;
    if (sample.errors() >= kMinBad && !is_off) failing = route;
    if (!facts.deleted.contains(route)) {
      std::ranges::move(judge_rule(facts, sorted, name), std::back_inserter(out));
    } else if (is_abandoned(facts, sorted, name)) {
      out.push_back({Outcome::kUnproven, route, "NotServed", "was deleted while it had requests"});
    }
  }
  *judged += all.total();
  if (failing && all.successes() == 0 && out.empty())
    out.push_back({Outcome::kUnproven, failing, "RequestsFailing", "has answered no request well"});
  constexpr double kNotableShare = 0.05;
  Count refused{all.client_errors(), all.total()}, usual{before.client_errors(), before.total()};
  if (usual.all > 0 && refused.bad >= kMinBad &&
      refused.share() > 2 * usual.share() + kNotableShare)
    out.push_back(
        {.predicate = fmt::format(". Answers with 4xx have risen from {} to {}, which may be meant",
                                  requests::percent_text(usual.share()),
                                  requests::percent_text(refused.share()))});
  // No object shows who depends on a Job's work, or on a backend that only the code names. So the
  // other routes of the namespace can withhold the approval.
  auto is_job = [](const ObjectKey& key) { return key.kind->builtin_resource() == "jobs"; };
  if (!facts.time_is_over || (*judged > 0 && std::ranges::none_of(facts.written, is_job)))
    return out;
  for (const auto& [name, rule] : sorted.rules) {
    if (rule.watched || rule.past.empty() ||
        facts.excused.contains(explanation::route_key(name.first)))
      continue;
    for (Verdict& one : judge_rule(facts, sorted, name)) {
      if (std::exchange(one.outcome, Outcome::kUnproven) != Outcome::kWaiting)
        out.push_back(std::move(one));
    }
  }
  return out;
}

std::set<std::string> sound_rules(const Facts& facts, const std::string& ns) {
  constexpr uint64_t kAnswersPerError = 20;
  std::set<std::string> out;
  Sorter sorted(facts);
  for (const auto& [name, rule] : sorted.rules) {
    // The newest requests count, because an earlier release may have failed.
    Tally last;
    for (auto at = rule.past.rbegin(); at != rule.past.rend() && last.total() < 3 * kSoundAnswers;
         ++at)
      last += at->second;
    if (rule.watched && name.first.ns == ns &&
        last.successes() >= std::max(kSoundAnswers, kAnswersPerError * last.errors()))
      out.insert(text_of_rule(name));
  }
  return out;
}

bool canary_has_passed(const Facts& facts, const ObjectKey& deployment) {
  // So many good requests in a row are unlikely if a tenth fail.
  constexpr uint64_t kEnoughRequests = 50;
  constexpr int64_t kLeastSeconds = 10, kIdleSeconds = 30;
  constexpr double kTolerance = 0.02;
  const Subject& it = facts.subjects.at(deployment);
  if (!it.now.object || !it.rolls || it.now.replaced) return true;
  // It returns to a template whose Pods have served all along.
  if (it.now.updated > 0 && it.version.empty()) return true;
  auto canary = std::ranges::find_if(it.now.pods, [&](const PodFacts& pod) {
    return pod.phase == PodFacts::Phase::kWorking && it.new_pods.contains(pod.name);
  });
  if (canary == it.now.pods.end()) return false;
  Tally own, others;
  std::string owner = kept::owner_name(deployment.kind->kind, deployment.name);
  for (const requests::Figures& one : facts.figures) {
    for (const auto& [place, tally] : one.rows) {
      if (one.start >= facts.changed_at && requests::counts_for(place, owner))
        (it.new_pods.contains(place.pod) ? own : others) += tally;
    }
  }
  auto share = [](const Tally& tally) {
    return requests::share_of(tally.total() - tally.successes(), tally.total());
  };
  int64_t served = facts.now - canary->ready_at;
  // After a restart of the control plane, the clients may need a while to return.
  bool awaits_clients = facts.awake_since > facts.changed_at && !facts.sound_rules.empty();
  if (own.total() + others.total() == 0)
    return facts.time_is_over || (served >= kIdleSeconds && !awaits_clients);
  bool as_well = share(own) <= 2 * share(others) + kTolerance;
  if (as_well && own.errors() + own.successes() >= kEnoughRequests && served >= kLeastSeconds)
    return true;
  return facts.time_is_over && served >= kLeastSeconds;
}

}  // namespace kubus::verdict
