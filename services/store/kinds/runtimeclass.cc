// RuntimeClass: its rules, and what it adds to Pods.
#include "services/store/kinds/runtimeclass.h"

#include <algorithm>
#include <set>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/value_set.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

class RuntimeClass final : public KindBehaviour {
 public:
  bool requires_revision() const override { return true; }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked c(object, "", errors);
    if (!c.text("handler").empty()) c.match("handler", validation::check_dns1123_label);
    // Clients know the overhead by the path of limits.
    const json::object overhead{{"limits", object_in(object_in(object, "overhead"), "podFixed")}};
    check_resources(Checked(overhead, "overhead", errors), {});
    const Checked scheduling = c.at("scheduling");
    check_label_map(scheduling, "nodeSelector");
    check_tolerations(scheduling);
    std::set<std::string> seen;
    scheduling.each("tolerations", [&](const Checked& t, size_t) {
      std::string key;
      for (const char* part : {"key", "operator", "value", "effect"})
        key.append(t.text(part)).append("\n");
      if (!seen.insert(std::move(key)).second) t.duplicate("");
    });
  }
};

Status add_node_selector(const Context& ctx, const json::object& labels, json::object& pod) {
  if (labels.empty()) return {};
  json::object& selector = make_object(make_object(pod, "spec"), "nodeSelector");
  for (const auto& [key, v] : labels) {
    const json::value* own = find(selector, key);
    if (own != nullptr && *own != v) {
      return forbidden(ctx.kind, pod,
                       "nodeSelector[" + std::string(key) + "] is " + std::string(text_of(*own)) +
                           ", but " + std::string(text_of(v)) + " in its RuntimeClass");
    }
    selector[key] = v;
  }
  return {};
}

void add_tolerations(const json::array& tolerations, json::object& spec) {
  if (tolerations.empty()) return;
  json::array& own = make_array(spec, "tolerations");
  codec::ValueSet seen(own);
  for (const json::value& t : tolerations) {
    if (seen.insert(t)) own.push_back(t);
  }
}

}  // namespace

Status admit_runtime_class(Context& ctx, json::object& pod) {
  json::object& spec = make_object(pod, "spec");
  std::string name(text_in(spec, "runtimeClassName"));
  json::object found;
  if (has(spec, "runtimeClassName")) {
    static const KindInfo& kClasses = schema::builtin_kind("node.k8s.io", "runtimeclasses");
    std::optional<Object> object = ctx.lookup.get({&kClasses, "", name});
    if (!object) return forbidden(ctx.kind, pod, "RuntimeClass " + name + " does not exist");
    found = std::move(codec::to_value(kClasses, object->bytes()).get_object());
  }
  const json::object& overhead = object_in(object_in(found, "overhead"), "podFixed");
  const json::object& own = object_in(spec, "overhead");
  if (!own.empty() && own != overhead)
    return forbidden(ctx.kind, pod, "overhead must be absent or that of its RuntimeClass");
  if (!overhead.empty()) spec["overhead"] = overhead;
  const json::object& scheduling = object_in(found, "scheduling");
  add_tolerations(array_in(scheduling, "tolerations"), spec);
  return add_node_selector(ctx, object_in(scheduling, "nodeSelector"), pod);
}

KUBUS_KIND("node.k8s.io", RuntimeClass, RuntimeClass);

}  // namespace kubus::store::kinds
