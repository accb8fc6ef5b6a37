// Answers the write with which the sender of Subscriptions tests the cluster before a heartbeat.
// Loop thread only.
#include <boost/json.hpp>

#include "bus/kit/reconciler.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/subscriptions/problems.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::pulse {

class Echo : public Controller {
 public:
  explicit Echo(Shared& shared)
      : leases_(
            shared.ports, shared.client,
            {.kind = &schema::builtin_kind("coordination.k8s.io", "leases"), .ns = "kube-system"}),
        // No Problem opens until these caches are filled, so the echo waits for them too.
        reconciler_(shared.ports, shared.client, {.name = "pulse"},
                    {&leases_, &shared.informers.of("", "pods"), &shared.informers.of("", "nodes"),
                     &shared.informers.of("kubus.io", "problems")},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    leases_.on_change([this](const kit::Informer::Change& change) {
      if (change.now && change.now.name() == subscriptions::kPulseLease)
        reconciler_.add(subscriptions::kPulseLease, revision_of(change));
    });
    leases_.start();
  }
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  static boost::json::value renewal_of(const Object& lease) {
    return value_in(codec::part_to_value(lease.kind(), lease.bytes(), "spec"), "renewTime");
  }

  void reconcile(kit::Pass& pass) {
    const Object pulse = leases_.find("kube-system", subscriptions::kPulseLease);
    const Object echo = leases_.find("kube-system", subscriptions::kEchoLease);
    if (!pulse || (echo && renewal_of(echo) == renewal_of(pulse))) return;
    boost::json::object wanted;
    make_object(wanted, "metadata")["name"] = subscriptions::kEchoLease;
    make_object(wanted, "spec")["renewTime"] = renewal_of(pulse);
    if (echo) return pass.merge_patch(echo.key(), boost::json::serialize(wanted));
    pass.create(pulse.kind(), pulse.ns(), wanted);
  }

  kit::Informer leases_;
  kit::Reconciler reconciler_;
};

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Echo>(shared);
}

}  // namespace kubus::controllers::pulse
