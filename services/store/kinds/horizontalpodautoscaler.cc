// HorizontalPodAutoscaler: metrics, and how fast it scales.
#include "schemas/lib/quantity.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/metric_rules.h"
#include "services/store/kinds/pod_count.h"

namespace kubus::store::kinds {
namespace {

constexpr int64_t kMaxWindowSeconds = 3600;
constexpr int64_t kMaxPeriodSeconds = 1800;
constexpr int kDefaultPeriodSeconds = 15;

json::object policy(const char* type, int value) {
  return {{"type", type}, {"value", value}, {"periodSeconds", kDefaultPeriodSeconds}};
}

void default_rules(json::object& rules, json::array policies) {
  default_to(rules, "selectPolicy", "Max");
  default_to(rules, "policies", std::move(policies));
}

void default_behavior(json::object& behavior) {
  json::object& up = make_object(behavior, "scaleUp");
  default_to(up, "stabilizationWindowSeconds", 0);
  default_rules(up, {policy("Pods", 4), policy("Percent", 100)});
  // Without a window, the controller uses its own setting.
  default_rules(make_object(behavior, "scaleDown"), {policy("Percent", 100)});
}

json::array default_metrics() {
  return {{{"type", "Resource"},
           {"resource",
            {{"name", "cpu"}, {"target", {{"type", "Utilization"}, {"averageUtilization", 80}}}}}}};
}

void check_between(const Checked& c, std::string_view key, int64_t least, int64_t most) {
  if (c.number(key) < least || c.number(key) > most) {
    c.invalid(key, "must be between " + std::to_string(least) + " and " + std::to_string(most));
  }
}

void check_rules(const Checked& rules) {
  check_between(rules, "stabilizationWindowSeconds", 0, kMaxWindowSeconds);
  if (rules.has("selectPolicy")) rules.one_of("selectPolicy", {"Disabled", "Max", "Min"});
  if (rules.size("policies") == 0) rules.required("policies", "at least one is needed");
  rules.each("policies", [](const Checked& p, size_t) {
    p.one_of("type", {"Percent", "Pods"});
    if (p.number("value") <= 0) p.invalid("value", "must be greater than 0");
    check_between(p, "periodSeconds", 1, kMaxPeriodSeconds);
  });
  std::optional<Quantity> tolerance = Quantity::parse(rules.text("tolerance"));
  if (rules.has("tolerance") && tolerance && tolerance->sign() < 0)
    rules.invalid("tolerance", "must be at least 0");
}

void check_replicas(const Checked& spec) {
  int64_t least = spec.number("minReplicas", 1), most = spec.number("maxReplicas");
  if (least < 1) spec.invalid("minReplicas", "must be at least 1");
  if (most == 0) spec.required("maxReplicas", "must be greater than 0");
  if (most < 0) spec.invalid("maxReplicas", "must be greater than 0");
  if (most < least) spec.invalid("maxReplicas", "must be at least minReplicas");
}

// Old autoscalers can have a target without a group.
ApiGroup group_rule(const json::object* before, const json::object& target) {
  if (text_in(target, "kind") == "ReplicationController" && text_in(target, "apiVersion") == "v1")
    return ApiGroup::kOptional;
  if (before == nullptr) return ApiGroup::kRequired;
  const json::object& old = object_in(object_in(*before, "spec"), "scaleTargetRef");
  bool kept = same(old, target, "kind") && same(old, target, "apiVersion");
  return kept ? ApiGroup::kUnchecked : ApiGroup::kRequired;
}

class HorizontalPodAutoscaler final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void default_before(json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    if (array_in(spec, "metrics").empty()) spec["metrics"] = default_metrics();
    if (json::object* behavior = object_at(spec, "behavior")) default_behavior(*behavior);
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_replicas(spec);
    const Checked target = spec.at("scaleTargetRef");
    check_versioned_reference(target, group_rule(before, target.value()));
    bool without_pods = false;
    spec.each("metrics", [&](const Checked& metric, size_t) {
      check_metric(metric);
      without_pods =
          without_pods || metric.text("type") == "Object" || metric.text("type") == "External";
    });
    if (spec.number("minReplicas", 1) == 0 && !without_pods)
      spec.forbidden("metrics", "minReplicas 0 needs a metric that exists without Pods");
    const Checked behavior = spec.at("behavior");
    for (const char* direction : {"scaleUp", "scaleDown"}) {
      if (behavior.has(direction)) check_rules(behavior.at(direction));
    }
  }

  void validate_status(const json::object&, const json::object& after,
                       FieldErrors* errors) const override {
    const Checked status(object_in(after, "status"), "status", errors);
    check_counts(status, {"currentReplicas", "desiredReplicas"});
  }
};

}  // namespace

KUBUS_KIND("autoscaling", HorizontalPodAutoscaler, HorizontalPodAutoscaler);

}  // namespace kubus::store::kinds
