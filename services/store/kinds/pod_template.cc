// Selector and template of the workloads.
#include "services/store/kinds/pod_template.h"

#include <algorithm>

#include "schemas/lib/selectors/selectors.h"
#include "services/store/kinds/meta.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

bool matches(const selectors::LabelSelector& selector, const json::object& labels) {
  return selector.matches([&](std::string_view key) -> std::optional<std::string_view> {
    const json::value* v = find(labels, key);
    return v == nullptr ? std::nullopt : std::optional<std::string_view>(text_of(*v));
  });
}

const json::object& labels_of(const json::object& tmpl) {
  return object_in(object_in(tmpl, "metadata"), "labels");
}

}  // namespace

void default_template(json::object& spec) {
  default_pod_spec(make_object(make_object(spec, "template"), "spec"));
}

bool selects(const json::value* selector, const json::object& labels) {
  Result<selectors::LabelSelector> parsed =
      selectors::LabelSelector::from_value(selector == nullptr ? json::value() : *selector);
  return parsed && matches(*parsed, labels);
}

bool check_selector(const Checked& spec, std::string_view what) {
  const Checked selector = spec.at("selector");
  bool empty =
      selector.size("matchExpressions") == 0 && object_in(selector.value(), "matchLabels").empty();
  // The schema says whether there must be one.
  if (!spec.has("selector") || !empty) return check_selector_matches(spec);
  spec.invalid("selector", "must not be empty for a " + std::string(what));
  return true;
}

bool check_selector_matches(const Checked& spec) {
  const json::value* value = find(spec.value(), "selector");
  check_label_selector(spec.at("selector"));
  Result<selectors::LabelSelector> parsed =
      selectors::LabelSelector::from_value(value == nullptr ? json::value() : *value);
  if (!parsed) return false;
  const json::object& labels = labels_of(object_in(spec.value(), "template"));
  if (!matches(*parsed, labels)) {
    spec.errors()->invalid(spec.path("template.metadata.labels"), labels,
                           "the selector does not match these labels");
  }
  return true;
}

void check_template(const Checked& tmpl) {
  const json::object& meta = object_in(tmpl.value(), "metadata");
  // Clients know these errors without "metadata".
  check_labels(object_in(meta, "labels"), tmpl.path("labels"), tmpl.errors());
  check_annotations(object_in(meta, "annotations"), tmpl.path("annotations"), tmpl.errors());
  const Checked pod = tmpl.at("spec");
  check_pod_spec(pod.value(), pod.path(), "", tmpl.errors());
  check_pod_annotations(meta, pod, tmpl.path("annotations"));
  if (pod.size("ephemeralContainers") > 0)
    pod.forbidden("ephemeralContainers", "cannot be set in a template");
}

void check_always_restarts(const Checked& tmpl, std::string_view what) {
  const Checked pod = tmpl.at("spec");
  std::string_view policy = pod.text("restartPolicy");
  if (!policy.empty() && policy != "Always") pod.not_supported("restartPolicy", {"Always"});
  if (pod.has("activeDeadlineSeconds"))
    pod.forbidden("activeDeadlineSeconds", "has no meaning for a " + std::string(what));
}

void check_workload_template(const json::object& value, std::string_view what,
                             FieldErrors* errors) {
  const Checked spec(value, "spec", errors);
  if (!check_selector(spec, what)) spec.invalid("selector", "is malformed");
  const Checked tmpl = spec.at("template");
  check_template(tmpl);
  check_always_restarts(tmpl, what);
}

void check_selector_kept(const json::object& before, const json::object& after,
                         FieldErrors* errors) {
  const json::object& spec = object_in(after, "spec");
  if (same(object_in(before, "spec"), spec, "selector")) return;
  const json::value* selector = find(spec, "selector");
  errors->invalid("spec.selector", selector == nullptr ? json::value() : *selector,
                  "field is immutable");
}

}  // namespace kubus::store::kinds
