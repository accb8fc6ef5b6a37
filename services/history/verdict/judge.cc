#include "services/history/verdict/judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "schemas/lib/base/duration.h"
#include "services/common/kinds/kept/query.h"
#include "services/common/kinds/requests/comparison.h"
#include "services/history/verdict/compared_calls.h"
#include "services/history/verdict/compared_requests.h"
#include "services/history/verdict/object_rules.h"

namespace kubus::verdict {
namespace {

using Effect = releases::Rollout::Effect;
using requests::kMinBadRequests;
using requests::Tally;

// The sums over all watched rules.
struct Traffic {
  Tally before, after;  // of visitors
  Tally tests;          // after the change
  std::optional<ObjectKey> failing_route, failing_test;
  uint64_t good_pages = 0;  // among the test requests
};

Traffic traffic_of(const Facts& facts, const Samples& samples) {
  Traffic out;
  for (const auto& [name, rule] : samples) {
    if (!rule.watched) continue;
    const Tally after = sum_of(rule.after);
    const bool fails = after.errors() >= kMinBadRequests &&
                       !facts.limits_of(name.route).of(requests::Signal::kErrors).off;
    if (name.tested) {
      out.tests += after;
      if (name.route.resource == "services") continue;
      out.good_pages += after.successes();
      if (fails) out.failing_test = name.key();
      continue;
    }
    out.after += after;
    if (!rule.is_new) out.before += sum_of(rule.baseline);
    if (fails) out.failing_route = name.key();
  }
  return out;
}

// Whether the rule was in use, and no other route answers for it now.
bool is_abandoned(const Facts& facts, const Samples& samples, const RuleName& name) {
  constexpr int64_t kLastSeconds = 60;
  constexpr uint64_t kInUse = 10;
  auto replaces = [&](const auto& other) {
    return (other.first.rule == name.rule || other.second.is_new) &&
           sum_of(other.second.after).successes() > 0;
  };
  const RuleSamples& rule = samples.at(name);
  return !rule.is_new &&
         sum_of(rule.baseline, facts.changed_at - kLastSeconds).successes() >= kInUse &&
         std::ranges::none_of(samples, replaces);
}

bool is_job(const ObjectKey& key) {
  return key.kind->builtin_resource() == "jobs";
}

std::vector<Verdict> judge_routes(const Facts& facts, const Samples& samples,
                                  const Traffic& traffic) {
  std::vector<Verdict> out;
  for (const auto& [name, rule] : samples) {
    if (!rule.watched) continue;
    if (!facts.deleted.contains(name.key())) {
      std::ranges::move(judge_requests(facts, name, rule), std::back_inserter(out));
      if (auto one = judge_old_pods(facts, name, rule)) out.push_back(*std::move(one));
    } else if (is_abandoned(facts, samples, name)) {
      out.push_back({Outcome::kUnproven, "RouteDeleted", name.key(), "NotServed",
                     "was deleted while it had requests"});
    }
  }
  if (traffic.failing_route && traffic.after.successes() == 0 && out.empty())
    out.push_back({Outcome::kUnproven, "NoGoodAnswer", traffic.failing_route, "RequestsFailing",
                   "has answered no request well"});
  if (traffic.failing_test && traffic.good_pages + traffic.after.successes() == 0 && out.empty())
    out.push_back({Outcome::kUnproven, "NoGoodAnswer", traffic.failing_test, "RequestsFailing",
                   "fails all test requests, as it did before. If that is normal, name a working "
                   "page with --test-path"});
  if (facts.untested_route)
    out.push_back({Outcome::kUnproven, "PathNotTested", facts.untested_route, "NotServed",
                   "leads to no application for a host and path of --test-path"});
  // No object shows who depends on a Job's work, or on a backend that only the code names. So the
  // other routes of the namespace can withhold the approval.
  if (!facts.time_is_over ||
      (traffic.after.total() > 0 && std::ranges::none_of(facts.written, is_job)))
    return out;
  for (const auto& [name, rule] : samples) {
    if (rule.watched || rule.is_new || facts.excused.contains(name.key())) continue;
    for (Verdict& one : judge_requests(facts, name, rule)) {
      one.rule = "NeighbourWorse";
      if (std::exchange(one.outcome, Outcome::kUnproven) != Outcome::kWaiting)
        out.push_back(std::move(one));
    }
  }
  return out;
}

// An issuer may need a moment to fill a new Secret.
Verdict judge_certificate(const Facts& facts, const ObjectKey& route, int64_t lost_at) {
  constexpr int64_t kWatchedSeconds = 60, kEndedSeconds = 16;
  auto is_secret = [](const ObjectKey& key) { return key.kind->builtin_resource() == "secrets"; };
  auto serves_hosts = [&](const ObjectKey& key) {
    return key == route || key.kind->builtin_resource() == "gateways" ||
           key.kind->builtin_resource() == "clustersettings";
  };
  const auto subject = facts.subjects.find(route);
  const bool by_change = std::ranges::any_of(facts.written, serves_hosts) ||
                         (subject != facts.subjects.end() &&
                          std::ranges::any_of(subject->second.watched.named, is_secret));
  Verdict out{by_change ? Outcome::kBad : Outcome::kUnproven, "WrongCertificate", route,
              "NotServed", "no longer has a certificate that is valid for its host"};
  if (facts.now - lost_at < (facts.time_is_over ? kEndedSeconds : kWatchedSeconds))
    out.outcome = Outcome::kWaiting;
  return out;
}

// A process that has started since the change lacks the earlier calls, and has only those requests
// that the nodes have returned.
bool lacks_baseline(const Facts& facts, const Traffic& traffic, const JudgedCalls& calls) {
  const bool lacks_requests = traffic.after.total() > 0 && traffic.before.total() == 0;
  return facts.lacks_test_baseline ||
         (facts.running_since > facts.changed_at && (lacks_requests || calls.count > 0));
}

// Returns "140 requests and 60 test requests".
std::string count_text(uint64_t of_visitors, uint64_t tests) {
  std::vector<std::string> parts;
  for (auto [count, noun] : {std::pair(of_visitors, "request"), std::pair(tests, "test request")}) {
    if (count > 0) parts.push_back(fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s"));
  }
  return fmt::format("{}", fmt::join(parts, " and "));
}

// Returns the good verdict. Its rule is that of its last remark.
Verdict approval(const Facts& facts, const Traffic& traffic, const JudgedCalls& calls) {
  Verdict out{.rule = kAnswered, .predicate = "the rollouts have finished"};
  for (const auto& [key, subject] : facts.subjects) {
    if (subject.rollout.rolls() && subject.now.progress.waits_for_person())
      out = {.rule = "OldPodsStay",
             .predicate = "a workload keeps its old Pods, by a pause or OnDelete"};
    if (is_job(key) && subject.watched.changed && !subject.now.finished)
      out = {.rule = "JobRuns",
             .predicate = fmt::format("a Job hasn't finished within {}, the limit of --job-wait",
                                      duration_text(std::chrono::seconds(facts.job_wait_seconds)))};
  }
  auto remark = [&](std::string_view rule, const std::string& text) {
    out.rule = rule;
    out.predicate += text;
  };
  const uint64_t tests = traffic.tests.total();
  const uint64_t all = traffic.after.total() + tests;
  const uint64_t failed = traffic.after.errors() + traffic.tests.errors();
  if (all == 0 && calls.count > 0) {
    remark(
        "PodsOnly",
        ", and nothing is worse. No request was counted, so the Pods and their calls have decided");
  } else if (all == 0) {
    remark("PodsOnly", ", and nothing is worse. No request was counted, so the Pods have decided");
  } else if (failed >= kMinBadRequests) {
    remark("SomeFailed", fmt::format(". Of {}, {} failed, but those failures have stopped, or "
                                     "aren't clearly more than before",
                                     count_text(traffic.after.total(), tests), failed));
  } else {
    out.predicate += fmt::format(", nothing is worse, and {} show{} no clear rise of failures",
                                 count_text(traffic.after.total(), tests), all == 1 ? "s" : "");
  }
  constexpr double kNotableShare = 0.05;
  const requests::Sample refused{traffic.after.client_errors(), traffic.after.total()},
      usual{traffic.before.client_errors(), traffic.before.total()};
  if (usual.all > 0 && refused.bad >= kMinBadRequests && has_risen(refused, usual, kNotableShare))
    remark("MoreRefusals",
           fmt::format(". Answers with 4xx have risen from {} to {}, which may be meant",
                       requests::percent_text(usual.share()),
                       requests::percent_text(refused.share())));
  if (auto one = std::ranges::find(calls.verdicts, Outcome::kGood, &Verdict::outcome);
      one != calls.verdicts.end())
    remark(one->rule, ". Look-ups or calls to a new address fail, which may be harmless");
  if (facts.has_lost_page)
    remark("HostGone", ". A host or path that answered before is gone, which may be meant");
  if (facts.has_uncertified_host) remark("NoCertificate", ". A host has no valid certificate yet");
  if (lacks_baseline(facts, traffic, calls))
    remark("BaselineMissing", ". Some requests or calls have no baseline to be compared with");
  if (facts.tests_unsent) remark("NotTested", ". No node could send the test requests");
  return out;
}

bool has_visitors(const Facts& facts, const ObjectKey& workload) {
  const std::string owner = kept::owner_name(workload.kind->kind, workload.name);
  auto is_own = [&](const auto& row) { return requests::counts_for(row.first, owner); };
  return std::ranges::any_of(facts.figures, [&](const requests::Figures& one) {
    return one.start >= facts.changed_at && std::ranges::any_of(one.rows, is_own);
  });
}

}  // namespace

Verdict judge(const Facts& facts) {
  const Samples samples = samples_of(facts);
  const Traffic traffic = traffic_of(facts, samples);
  std::vector<Verdict> all = judge_routes(facts, samples, traffic);
  for (const auto& [key, subject] : facts.subjects) all.push_back(judge_object(facts, key));
  for (const auto& [route, since] : facts.lost_certificates)
    all.push_back(judge_certificate(facts, route, since));
  const JudgedCalls calls = judge_calls(facts);
  all.insert(all.end(), calls.verdicts.begin(), calls.verdicts.end());
  // What is still open may yet turn out bad, and what looks wrong may pass until then.
  auto weight = [](const Verdict& one) {
    return std::tuple(one.outcome == Outcome::kBad, one.rule == kOldPodsBroken,
                      one.outcome == Outcome::kWaiting, one.outcome);
  };
  auto is_undone = [&](const ObjectKey& key) {
    return facts.subjects.at(key).rollout.effect == Effect::kUndone;
  };
  Verdict out;
  for (Verdict& one : all) {
    // The failures of Pods whose template is gone are no reason for another rollback.
    if (one.outcome == Outcome::kBad && !one.workloads.empty() &&
        std::ranges::all_of(one.workloads, is_undone))
      continue;
    // A backend whose data the new Pods have changed looks like another cause.
    if (one.outcome > Outcome::kWaiting && one.rule != kOldPodsBroken && one.subject &&
        facts.excused.contains(*one.subject))
      one.outcome = Outcome::kOtherCause;
    if (weight(one) > weight(out)) out = std::move(one);
  }
  if (!facts.time_is_over && out.outcome != Outcome::kBad && out.outcome != Outcome::kWaiting)
    out = {.outcome = Outcome::kWaiting, .predicate = "its time isn't over"};
  if (out.outcome == Outcome::kGood) out = approval(facts, traffic, calls);
  out.requests = traffic.after.total();
  return out;
}

bool canary_has_passed(const Facts& facts, const ObjectKey& deployment) {
  // So many good requests in a row are unlikely if a tenth fail.
  constexpr uint64_t kEnoughRequests = 50;
  constexpr int64_t kLeastSeconds = 10, kIdleSeconds = 30;
  constexpr double kTolerance = 0.02;
  const Subject& it = facts.subjects.at(deployment);
  if (!it.now.object || it.rollout.effect != Effect::kNewPods || !it.rollout.is_under_way())
    return true;
  const releases::PodLife* canary = it.rollout.working_pod();
  if (canary == nullptr || facts.now < canary->last.ready_at + kLeastSeconds) return false;
  for (const Verdict& one : judge_calls(facts).verdicts) {
    if (one.outcome == Outcome::kWaiting && one.workloads.contains(deployment)) return false;
  }
  Tally own, others;
  bool had_visitors = false;
  for (const auto& [name, rule] : samples_of(facts)) {
    had_visitors |= rule.watched && !name.tested && !rule.is_new;
    if (!rule.of_new_pods.contains(deployment)) continue;
    if (std::ranges::count(judge_requests(facts, name, rule), Outcome::kWaiting,
                           &Verdict::outcome) > 0)
      return false;
    if (name.tested) continue;
    own += rule.of_new_pods.at(deployment);
    others += sum_of(rule.old);
  }
  if (facts.time_is_over) return true;
  // After a restart of the control plane, the clients may need a while to return.
  const bool awaits_clients = facts.leading_since > facts.changed_at && had_visitors;
  if (!has_visitors(facts, deployment))
    return facts.now >= canary->last.ready_at + kIdleSeconds && !awaits_clients;
  auto share = [](const Tally& tally) {
    return requests::share_of(tally.total() - tally.successes(), tally.total());
  };
  return share(own) <= 2 * share(others) + kTolerance &&
         own.errors() + own.successes() >= kEnoughRequests;
}

bool was_replaced_unproven(const Facts& facts) {
  constexpr int64_t kProofSeconds = 10;
  const Samples samples = samples_of(facts);
  for (const auto& [key, subject] : facts.subjects) {
    const rollouts::Progress& progress = subject.now.progress;
    if (!subject.tenure.taken || subject.rollout.effect != Effect::kNewPods ||
        progress.wanted == 0 || progress.waits_for_person() ||
        subject.rollout.working_pod() != nullptr)
      continue;
    Tally answers;
    bool is_asked = false;
    for (const auto& [name, rule] : samples) {
      is_asked |= rule.watched && name.route.resource != "services";
      if (rule.of_new_pods.contains(key)) answers += rule.of_new_pods.at(key);
    }
    // A Pod that had only a moment must have used it for requests, if the site has any.
    int64_t ready_by = INT64_MAX;
    if (is_asked && answers.successes() == 0) ready_by = subject.tenure.taken->time - kProofSeconds;
    auto has_worked = [&](const releases::PodLife& pod) {
      return pod.is_new && pod.first_ready != 0 && pod.first_ready <= ready_by && !pod.has_crashed;
    };
    if (answers.errors() > answers.successes() ||
        std::ranges::none_of(subject.rollout.pods, has_worked))
      return true;
  }
  return false;
}

std::string to_text(const Verdict& verdict, std::string_view name) {
  if (verdict.outcome == Outcome::kOtherCause)
    return fmt::format("{} has a fault with another cause ({})", name, verdict.reason);
  if (!verdict.subject) return verdict.predicate;
  return fmt::format("{} {}", name, verdict.predicate);
}

}  // namespace kubus::verdict
