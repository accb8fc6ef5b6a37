#include "services/cloud/balancers/services.h"

#include <boost/json.hpp>

#include "services/cloud/shared/retry.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::cloud {
namespace {

// Changes of several nodes are reported together.
constexpr bus::Duration kGatherChanges = std::chrono::milliseconds(500);

}  // namespace

Services::Services(Shared& shared, Balancers& balancers, BalancerClass own)
    : shared_(shared),
      balancers_(balancers),
      own_(std::move(own)),
      reconciler_(shared.ports, shared.client, {.name = "load-balancers"}, {&shared.services},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  shared_.services.on_change([this](const kit::Informer::Change& c) {
    const Object& any = c.now ? c.now : c.before;
    if (any) reconciler_.add(key_of(any), revision_of(c));
  });
}

void Services::refresh() {
  for (auto& [key, work] : work_) {
    work.retry_at = {};
    reconciler_.add(key, {}, kGatherChanges);
  }
}

void Services::repeat() {
  for (auto& [key, work] : work_) work.tried.clear();
  refresh();
}

void Services::reconcile(kit::Pass& pass) {
  Object service = find(shared_.services, pass.key());
  Need need = service ? need_of(service, own_) : Need::kNone;
  if (need == Need::kNone) return void(work_.erase(pass.key()));
  Work& work = work_[pass.key()];
  if (work.uid != service.uid()) work = {.uid = std::string(service.uid())};
  if (work.busy) return;
  need == Need::kBalancer ? ensure(pass, service, work) : remove(pass, service, work);
}

void Services::ensure(kit::Pass& pass, const Object& service, Work& work) {
  if (!storage::has_finalizer(service, kFinalizer)) {
    return pass.merge_patch(
        service.key(), boost::json::serialize(storage::patch_adding_finalizer(service, kFinalizer)),
        "", service.uid(), service.revision());
  }
  work.removed = false;
  std::string wish = balancers_.describe(service);
  if (wish == work.tried && work.ingress) {
    if (has_ingress(service, *work.ingress)) return;
    return pass.merge_patch(service.key(), ingress_patch(*work.ingress), "status", service.uid());
  }
  bus::Duration left = work.retry_at - shared_.ports.clock.now();
  if (wish == work.tried && left > bus::Duration()) return pass.again_after(left);
  if (work.tried.empty() && has_ingress(service, {}))
    shared_.recorder.normal(service, "EnsuringLoadBalancer", "Ensuring load balancer", "",
                            pass.cause());
  work.tried = std::move(wish);
  work.ingress.reset();
  work.busy = true;
  balancers_.ensure(service, [this, service](Result<boost::json::array> result) {
    on_ensured(service, std::move(result));
  });
}

Services::Work* Services::finished(const Object& service) {
  auto at = work_.find(key_of(service));
  if (at == work_.end() || at->second.uid != service.uid()) return nullptr;
  at->second.busy = false;
  return &at->second;
}

void Services::on_ensured(const Object& service, Result<boost::json::array> result) {
  Work* work = finished(service);
  if (!work) return;
  if (!result) return retry(service, *work, "ensure", result.error());
  // `kubus why` reports a failure until this Event follows it.
  if (!has_ingress(service, *result) || work->failures > 0)
    shared_.recorder.normal(service, "EnsuredLoadBalancer", "Ensured load balancer");
  work->ingress = *std::move(result);
  work->failures = 0;
  reconciler_.add(key_of(service));
}

void Services::remove(kit::Pass& pass, const Object& service, Work& work) {
  if (work.removed) return pass.send(release_request(service));
  bus::Duration left = work.retry_at - shared_.ports.clock.now();
  if (left > bus::Duration()) return pass.again_after(left);
  shared_.recorder.normal(service, "DeletingLoadBalancer", "Deleting load balancer", "",
                          pass.cause());
  work.tried.clear();
  work.busy = true;
  balancers_.remove(service, [this, service](const Status& s) { on_removed(service, s); });
}

void Services::on_removed(const Object& service, const Status& status) {
  Work* work = finished(service);
  if (!work) return;
  if (!status) return retry(service, *work, "delete", status.error());
  shared_.recorder.normal(service, "DeletedLoadBalancer", "Deleted load balancer");
  work->removed = true;
  work->failures = 0;
  reconciler_.add(key_of(service));
}

void Services::retry(const Object& service, Work& work, const char* doing, const Error& error) {
  bus::Duration delay = retry_delay(error, &work.failures);
  if (!error.retry_after_seconds) {
    shared_.recorder.warning(service, "SyncLoadBalancerFailed",
                             std::string("Error syncing load balancer: failed to ") + doing +
                                 " load balancer: " + error.message);
  }
  work.retry_at = shared_.ports.clock.now() + delay;
  reconciler_.add(key_of(service), {}, delay);
}

}  // namespace kubus::cloud
