// Keeps an Endpoints object beside the EndpointSlices of each Service with a selector, and mirrors
// the Endpoints that users write for other Services into EndpointSlices. Loop thread only.
#include <chrono>
#include <set>
#include <string>

#include "bus/kit/reconciler.h"
#include "services/controllers/controller.h"
#include "services/controllers/endpoints/mirror.h"
#include "services/controllers/endpoints/plan.h"
#include "services/controllers/owners.h"

namespace kubus::controllers::endpoints {
namespace {

// Existing Endpoints follow the slices with one write for all changes of this time.
constexpr bus::Duration kGatherTime = std::chrono::seconds(1);
constexpr size_t kSliceSuffix = 5;
constexpr size_t kMaxMirrorName = 253 - kSliceSuffix - 1;

}  // namespace

class Endpoints : public Controller {
 public:
  explicit Endpoints(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_service(const kit::Informer::Change& change);
  void wake(const std::string& key, Revision revision);
  void reconcile(kit::Pass& pass);
  void follow_slices(kit::Pass& pass, const Object& service, const Object& endpoints);
  void write_mirror(kit::Pass& pass, const Object& endpoints);

  bus::Ports ports_;
  kit::Informer& services_;
  kit::Informer& endpoints_;
  kit::Informer& slices_;
  ObjectIndex& slices_by_owner_;
  kit::Reconciler reconciler_;
  std::set<std::string, std::less<>> left_behind_;  // uids of Endpoints whose Service was deleted
};

Endpoints::Endpoints(Shared& shared)
    : ports_(shared.ports),
      services_(shared.informers.of("", "services")),
      endpoints_(shared.informers.of("", "endpoints")),
      slices_(shared.informers.of("discovery.k8s.io", "endpointslices")),
      slices_by_owner_(shared.informers.index("discovery.k8s.io", "endpointslices")),
      reconciler_(shared.ports, shared.client, {.name = "endpoints"},
                  {&services_, &endpoints_, &slices_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  services_.on_change([this](const kit::Informer::Change& c) { on_service(c); });
  endpoints_.on_change([this](const kit::Informer::Change& c) {
    const Object& any = c.now ? c.now : c.before;
    if (!c.now && any) left_behind_.erase(std::string(any.uid()));
    if (any && !reconciler_.wrote(key_of(any), revision_of(c))) wake(key_of(any), revision_of(c));
  });
  slices_.on_change([this](const kit::Informer::Change& c) {
    const Object& any = c.now ? c.now : c.before;
    auto service = any ? any.label(endpointslice::kServiceName) : std::nullopt;
    if (service) wake(std::string(any.ns()) + "/" + std::string(*service), revision_of(c));
  });
}

void Endpoints::on_service(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  if (!any) return;
  Object endpoints = find(endpoints_, key_of(any));
  if (endpoints && !change.now) left_behind_.emplace(endpoints.uid());
  reconciler_.add(key_of(any), revision_of(change));
}

void Endpoints::wake(const std::string& key, Revision revision) {
  Object endpoints = find(endpoints_, key);
  if (!endpoints) return reconciler_.add(key, revision, reconciler_.gather_time());
  bool follows = endpoints.label(kManagedBy) == kManager;
  reconciler_.add(key, revision, follows ? kGatherTime : bus::Duration());
}

void Endpoints::reconcile(kit::Pass& pass) {
  Object service = find(services_, pass.key()), endpoints = find(endpoints_, pass.key());
  if (service && endpointslice::is_managed(service)) return follow_slices(pass, service, endpoints);
  if (!endpoints) return;
  if (service) return write_mirror(pass, endpoints);
  // Users may also keep Endpoints that never had a Service.
  if (left_behind_.contains(endpoints.uid()) || endpoints.label(kManagedBy) == kManager)
    pass.remove(endpoints.key(), endpoints.uid());
}

void Endpoints::follow_slices(kit::Pass& pass, const Object& service, const Object& endpoints) {
  if (service.terminating()) return;
  std::vector<Object> slices = slices_by_owner_.owned_by(service.uid());
  // The first slice comes within moments.
  if (!endpoints && slices.empty()) return;
  Plan next = plan(service, slices, endpoints);
  if (next.create) pass.create(*endpoints_.options().kind, service.ns(), *next.create);
  if (!next.patch.empty())
    pass.merge_patch(endpoints.key(), next.patch, "", endpoints.uid(), endpoints.revision());
}

void Endpoints::write_mirror(kit::Pass& pass, const Object& endpoints) {
  std::vector<Object> slices = slices_by_owner_.owned_by(endpoints.uid());
  endpointslice::Plan next;
  is_mirrored(endpoints) ? void(next = mirror(endpoints, slices)) : void(next.remove = slices);
  std::string prefix = std::string(endpoints.name()).substr(0, kMaxMirrorName) + "-";
  for (boost::json::object& slice : next.create) {
    slice["metadata"].as_object()["name"] = prefix + ports_.random.suffix(kSliceSuffix);
    pass.create(*slices_.options().kind, endpoints.ns(), slice);
  }
  for (const auto& c : next.change)
    pass.merge_patch(c.slice.key(), c.patch, "", c.slice.uid(), c.slice.revision());
  for (const Object& s : next.remove) pass.remove(s.key(), s.uid());
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Endpoints>(shared);
}

}  // namespace kubus::controllers::endpoints
