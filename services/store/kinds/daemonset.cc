// DaemonSet: template, selector and update strategy.

#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/pods/stamps.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/pod_count.h"
#include "services/store/kinds/pod_template.h"
#include "services/store/kinds/pod_warnings.h"

namespace kubus::store::kinds {
namespace {

using pods::kTemplateGeneration;

int64_t template_generation(const json::object& object) {
  std::string_view text =
      text_in(object_in(object_in(object, "metadata"), "annotations"), kTemplateGeneration);
  return std::max<int64_t>(leading_integer<int64_t>(text), 1);
}

void set_template_generation(json::object& object, int64_t n) {
  make_object(make_object(object, "metadata"), "annotations")[kTemplateGeneration] =
      std::to_string(n);
}

const json::object& pods_of(const json::object& set) {
  return object_in(object_in(set, "spec"), "template");
}

// Either the old Pod of a node ends before the new one starts, or the other way round.
void check_rolling_update(const Checked& rolling) {
  int64_t unavailable = check_pod_count(rolling, "maxUnavailable", Percentage::kUpTo100),
          surge = check_pod_count(rolling, "maxSurge", Percentage::kUpTo100);
  if (unavailable != 0 && surge != 0)
    rolling.invalid("maxSurge", "must be 0 when maxUnavailable is not");
  if (unavailable == 0 && surge == 0)
    rolling.required("maxUnavailable", "must not be 0 when maxSurge is 0");
}

class DaemonSet final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void prepare_create(Context& ctx, json::object& object) const override {
    KindBehaviour::prepare_create(ctx, object);
    set_template_generation(object, template_generation(object));
  }

  void default_before(json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    json::object& strategy = make_object(spec, "updateStrategy");
    if (text_in(strategy, "type").empty()) strategy["type"] = "RollingUpdate";
    if (text_in(strategy, "type") == "RollingUpdate") {
      json::object& rolling = make_object(strategy, "rollingUpdate");
      default_to(rolling, "maxUnavailable", 1);
      default_to(rolling, "maxSurge", 0);
    }
    default_template(spec);
  }

  Status admit_change(Context&, const json::object& before, json::object& after) const override {
    bool changed = pods_of(before) != pods_of(after);
    set_template_generation(after, template_generation(before) + (changed ? 1 : 0));
    return {};
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    if (before != nullptr && same(*before, object, "spec")) return;
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_selector(spec, "daemon set");
    const Checked tmpl = spec.at("template");
    check_template(tmpl);
    check_always_restarts(tmpl, "daemon set");
    const Checked strategy = spec.at("updateStrategy");
    if (strategy.text("type") == "RollingUpdate")
      check_rolling_update(strategy.at("rollingUpdate"));
  }

  void validate_status(const json::object& before, const json::object& after,
                       FieldErrors* errors) const override {
    const Checked status(object_in(after, "status"), "status", errors);
    check_counts(status,
                 {"currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled",
                  "numberReady", "updatedNumberScheduled", "numberAvailable", "numberUnavailable"});
    check_collisions(before, status);
  }

  void warn(const json::object* before, const json::object& object,
            std::vector<std::string>* warnings) const override {
    if (before == nullptr || !same(*before, object, "spec")) warn_about_workload(object, warnings);
  }

  void restate(Cause* cause) const override {
    restate_pod_cause(cause);
    if (cause->field == "spec.updateStrategy.type") cause->field = "spec.updateStrategy";
  }
};

}  // namespace

KUBUS_KIND("apps", DaemonSet, DaemonSet);

}  // namespace kubus::store::kinds
