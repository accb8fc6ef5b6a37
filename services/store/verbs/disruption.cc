#include "services/store/verbs/disruption.h"

#include <algorithm>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/write/own_status.h"

namespace kubus::store {
namespace {

using kinds::array_in;
using kinds::number_in;
using kinds::object_in;
using kinds::object_of;
using kinds::text_in;

constexpr const char* kRefused =
    "Cannot evict pod as it would violate the pod's disruption budget.";
constexpr const char* kBudgetCause = "DisruptionBudget";
constexpr const char* kAllowedCondition = "DisruptionAllowed";
constexpr size_t kMaxDisruptedPods = 2000;  // that the controller hasn't seen terminating
constexpr int kRetrySeconds = 10;

const schema::KindInfo& budget_kind() {
  static const schema::KindInfo& kBudgets = schema::builtin_kind("policy", "poddisruptionbudgets");
  return kBudgets;
}

const json::object* condition_in(const json::object& object, std::string_view type) {
  for (const json::value& v : array_in(object_in(object, "status"), "conditions")) {
    if (text_in(object_of(v), "type") == type) return &object_of(v);
  }
  return nullptr;
}

// A Pod that doesn't serve, or will end anyway, can always be evicted.
bool needs_budget(const json::object& pod) {
  std::string_view phase = text_in(object_in(pod, "status"), "phase");
  return phase != "Pending" && phase != "Succeeded" && phase != "Failed" &&
         !kinds::has(object_in(pod, "metadata"), "deletionTimestamp");
}

std::vector<json::object> budgets_of(Scope& s, const json::object& pod) {
  const json::object& labels = object_in(object_in(pod, "metadata"), "labels");
  auto lookup = [&](std::string_view key) {
    const json::value* v = kinds::find(labels, key);
    return v == nullptr ? std::nullopt : std::optional(kinds::text_of(*v));
  };
  std::vector<json::object> out;
  for (const Object& budget : s.env.lookups.in(s.view(), budget_kind(), s.ns)) {
    json::value value = codec::part_to_value(budget_kind(), budget.bytes(), "spec.selector");
    auto selector = selectors::LabelSelector::from_value(value);
    if (selector && selector->matches(lookup))
      out.push_back(codec::to_value(budget_kind(), budget.bytes()).get_object());
  }
  return out;
}

// A Pod that isn't ready is not among the healthy ones that the budget protects.
bool permits_unhealthy(const json::object& budget) {
  if (text_in(object_in(budget, "spec"), "unhealthyPodEvictionPolicy") == "AlwaysAllow")
    return true;
  const json::object& status = object_in(budget, "status");
  int64_t desired = number_in(status, "desiredHealthy");
  return desired > 0 && number_in(status, "currentHealthy") >= desired;
}

Error refused(const std::string& why) {
  return Error(Code::kTooManyRequests, kRefused, {{kBudgetCause, why, ""}});
}

Status check_budget(const json::object& budget) {
  const json::object &meta = object_in(budget, "metadata"), &status = object_in(budget, "status");
  std::string name(text_in(meta, "name"));
  if (number_in(status, "observedGeneration") < number_in(meta, "generation")) {
    Error early =
        refused("The disruption budget " + name + " is still being processed by the server.");
    early.retry_after_seconds = kRetrySeconds;
    return early;
  }
  if (object_in(status, "disruptedPods").size() > kMaxDisruptedPods) {
    return kinds::forbidden(budget_kind(), name,
                            "DisruptedPods map too big - too many evictions not confirmed by PDB "
                            "controller");
  }
  if (number_in(status, "disruptionsAllowed") > 0) return {};
  std::string why = "The disruption budget " + name + " needs " +
                    std::to_string(number_in(status, "desiredHealthy")) + " healthy pods and has " +
                    std::to_string(number_in(status, "currentHealthy")) + " currently";
  const json::object* condition = condition_in(budget, kAllowedCondition);
  if (condition != nullptr && text_in(*condition, "reason") == "SyncFailed")
    why += ": " + std::string(text_in(*condition, "message"));
  return refused(why);
}

json::object after_eviction(const json::object& budget, std::string_view pod, int64_t now) {
  json::object status = object_in(budget, "status");
  int64_t left = number_in(status, "disruptionsAllowed") - 1;
  std::string time = codec::format_time(now);
  status["disruptionsAllowed"] = left;
  kinds::make_object(status, "disruptedPods")[pod] = time;
  if (left > 0) return status;
  for (json::value& v : kinds::make_array(status, "conditions")) {
    if (text_in(object_of(v), "type") != kAllowedCondition) continue;
    json::object& condition = v.get_object();
    condition["status"] = "False";
    condition["reason"] = "InsufficientPods";
    condition["lastTransitionTime"] = time;
  }
  return status;
}

}  // namespace

Step spend_disruption(Scope& s, const Draft& pod) {
  const json::object& object = pod.old.get_object();
  if (!needs_budget(object)) return {};
  std::vector<json::object> budgets = budgets_of(s, object);
  if (budgets.empty()) return {};
  if (budgets.size() > 1) {
    return Error(Code::kInternal,
                 "This pod has more than one PodDisruptionBudget, which the eviction subresource "
                 "does not support.");
  }
  const json::object& budget = budgets.front();
  const json::object* ready = condition_in(object, "Ready");
  bool healthy = ready != nullptr && text_in(*ready, "status") == "True";
  if (!healthy && permits_unhealthy(budget)) return {};
  if (Status st = check_budget(budget); !st) return st;
  std::string name(text_in(object_in(budget, "metadata"), "name"));
  return write_own_status({s.env, *s.tx, s.origin, budget_kind(), s.ns, name, s.admission},
                          [&](const json::object& o) {
                            return after_eviction(o, pod.name, s.tx->time_ns() / kSecond);
                          });
}

Step mark_evicted(Scope& s, Draft* pod) {
  const json::object* known = condition_in(pod->old.get_object(), "DisruptionTarget");
  if (known != nullptr && text_in(*known, "status") == "True") return {};
  auto with_condition = [&](const json::object& o) {
    json::object status = object_in(o, "status");
    json::array others;
    for (const json::value& v : array_in(status, "conditions")) {
      if (text_in(object_of(v), "type") != "DisruptionTarget") others.push_back(v);
    }
    others.push_back(
        json::object{{"type", "DisruptionTarget"},
                     {"status", "True"},
                     {"reason", "EvictionByEvictionAPI"},
                     {"message", "evicted through the eviction API"},
                     {"lastTransitionTime", codec::format_time(s.tx->time_ns() / kSecond)}});
    status["conditions"] = std::move(others);
    return status;
  };
  Step done = write_own_status({s.env, *s.tx, s.origin, *s.kind, s.ns, s.name, s.admission},
                               with_condition);
  return done ? load(s, pod) : done;
}

}  // namespace kubus::store
