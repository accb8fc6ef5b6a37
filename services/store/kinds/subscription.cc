// Subscription: its filters and its target. The executor records the writer
// (services/store/subscriptions).
#include "services/common/subscriptions/filter.h"
#include "services/common/targets/spec.h"
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

class Subscription final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void prepare_status(Context&, const json::object& before, json::object& after) const override {
    carry(object_in(before, "status"), make_object(after, "status"), "writer");
  }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    subscriptions::parse_filter(spec.value(), "", schema::builtin_registry(), errors);
    const Checked target = spec.at("target");
    if (!target.text("secretName").empty())
      target.match("secretName", validation::check_dns1123_subdomain);
    // The schema reports a missing type.
    if (!target.has("type")) return;
    auto parsed = targets::parse(target.value());
    if (parsed) return;
    for (Cause cause : parsed.error().causes) {
      cause.field = target.path(cause.field);
      errors->add(std::move(cause));
    }
  }
};

}  // namespace

KUBUS_KIND("kubus.io", Subscription, Subscription);

}  // namespace kubus::store::kinds
