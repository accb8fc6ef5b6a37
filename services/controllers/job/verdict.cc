#include "services/controllers/job/verdict.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <numeric>

#include "services/controllers/job/job_pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::job {
namespace {

namespace json = boost::json;

Verdict failure(std::string reason, std::string message) {
  return {false, std::move(reason), std::move(message)};
}

// Containers that are restarted in place don't end their Pod.
bool restarts_too_often(const json::object& spec, int64_t limit, const Tally& tally) {
  if (text_in(object_in(object_in(spec, "template"), "spec"), "restartPolicy") != "OnFailure")
    return false;
  int64_t restarts =
      std::accumulate(tally.active.begin(), tally.active.end(), int64_t{0},
                      [](int64_t n, const Object& pod) { return n + total_restarts(pod); });
  return restarts > 0 && restarts >= limit;
}

std::optional<Verdict> judge_indexes(const Spec& spec, const Tally& tally) {
  int64_t failed = tally.failed_indexes.size();
  if (!spec.backoff_limit_per_index || failed == 0) return std::nullopt;
  if (spec.max_failed_indexes && failed > *spec.max_failed_indexes)
    return failure("MaxFailedIndexesExceeded",
                   std::to_string(failed) + " indexes failed, more than maxFailedIndexes allows");
  if (failed + tally.completed.size() >= spec.completions.value_or(0))
    return failure("FailedIndexes", std::to_string(failed) + " indexes failed");
  return std::nullopt;
}

std::optional<Verdict> judge_failures(const json::object& value, const Spec& spec,
                                      const Tally& tally, int64_t now) {
  for (const Ended& e : tally.ended) {
    if (e.rule && e.rule->action == FailureRule::Action::kFailJob)
      return failure("PodFailurePolicy", e.rule->why);
  }
  const json::object& spec_value = object_in(value, "spec");
  if (tally.failed > spec.backoff_limit ||
      restarts_too_often(spec_value, spec.backoff_limit, tally))
    return failure("BackoffLimitExceeded", "The Job's Pods failed more often than backoffLimit");
  auto started = parse_time_text(text_in(object_in(value, "status"), "startTime"));
  if (started && spec.active_deadline && !spec.suspended && *started + *spec.active_deadline <= now)
    return failure("DeadlineExceeded", "The Job was active for longer than activeDeadlineSeconds");
  return judge_indexes(spec, tally);
}

std::optional<Verdict> judge_success(const json::object& spec_value, const Spec& spec,
                                     const Tally& tally) {
  if (spec.indexed) {
    auto why = met_success_rule(spec_value, tally.completed, spec.completions.value_or(0));
    if (why) return Verdict{true, "SuccessPolicy", *std::move(why)};
  }
  bool complete = spec.completions ? tally.succeeded >= *spec.completions
                                   : tally.succeeded > 0 && tally.active.empty();
  if (!complete) return std::nullopt;
  return Verdict{true, "CompletionsReached", "As many Pods succeeded as the Job needs"};
}

}  // namespace

const json::object* true_condition(const json::object& status, std::string_view type) {
  for (const json::value& v : array_in(status, "conditions")) {
    const json::object& c = v.as_object();
    if (text_in(c, "type") == type && text_in(c, "status") == "True") return &c;
  }
  return nullptr;
}

std::optional<int64_t> finished_at(const json::object& status) {
  for (const char* type : {"Complete", "Failed"}) {
    if (const json::object* c = true_condition(status, type))
      return parse_time_text(text_in(*c, "lastTransitionTime")).value_or(0);
  }
  return std::nullopt;
}

std::optional<Verdict> judge(const json::object& value, const Spec& spec, const Tally& tally,
                             int64_t now) {
  // A verdict is final.
  const json::object& status = object_in(value, "status");
  for (const char* type : {"FailureTarget", "SuccessCriteriaMet"}) {
    if (const json::object* c = true_condition(status, type)) {
      return Verdict{type == std::string_view("SuccessCriteriaMet"),
                     std::string(text_in(*c, "reason")), std::string(text_in(*c, "message"))};
    }
  }
  if (auto failed = judge_failures(value, spec, tally, now)) return failed;
  return judge_success(object_in(value, "spec"), spec, tally);
}

}  // namespace kubus::controllers::job
