// Lease: two clients must not take it over at once, so updates need a resourceVersion.
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/guests/stand_in.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

class Lease final : public KindBehaviour {
 public:
  bool requires_revision() const override { return true; }
  // Many programs may write Leases, and this one decides who receives the input of `exec`.
  Status approve(Context& ctx, const json::object* /*before*/,
                 const json::object& object) const override {
    const bool routes_streams =
        ctx.ns == "kube-system" &&
        kubus::text_in(kubus::value_in(object, "metadata"), "name") == kubus::guests::kStandInLease;
    if (!routes_streams || (ctx.actor == "gateway" && ctx.identity == nullptr)) return {};
    return forbidden(ctx.kind, object, "only gateways write this Lease");
  }
};

}  // namespace

KUBUS_KIND("coordination.k8s.io", Lease, Lease);

}  // namespace kubus::store::kinds
