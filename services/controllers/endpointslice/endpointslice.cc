// Maintains the EndpointSlices of Services with a selector. Loop thread only.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "bus/kit/reconciler.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/nodes/shutdown.h"
#include "services/common/kinds/pods/pods.h"
#include "services/controllers/controller.h"
#include "services/controllers/endpointslice/plan.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/controllers/pods.h"

namespace kubus::controllers::endpointslice {
namespace {

constexpr std::string_view kZone = "topology.kubernetes.io/zone";
constexpr size_t kSuffix = 5;
constexpr size_t kServicesAtOnce = 32;
constexpr size_t kMaxNameLength = 63 - kSuffix - 1;

// A pass reads all Pods of the Service, so a large one waits for news of several.
constexpr size_t kPodsPerMillisecond = 10;

// Other Pods are in no slice.
bool has_address(const Object& pod) {
  return std::ranges::any_of(ip::kFamilies, [&](ip::Family family) {
    return !pods::reported_address(pod, family).empty();
  });
}

// Whether two versions of a Pod are the same endpoint of the same Services.
bool is_same_endpoint(const Object& before, const Object& now) {
  return before.uid() == now.uid() && before.generation() == now.generation() &&
         before.terminating() == now.terminating() && ready(before) == ready(now) &&
         pods::is_finished(before) == pods::is_finished(now) && node_of(before) == node_of(now) &&
         now.has_labels_of(before) && std::ranges::all_of(ip::kFamilies, [&](ip::Family family) {
           return pods::reported_address(before, family) == pods::reported_address(now, family);
         });
}

// Terminating Pods that are ready can get traffic too, and some Services publish those that aren't.
bool may_lose_traffic(const Object& before, const Object& now) {
  return ready(before) || !now || pods::is_finished(now) || now.uid() != before.uid() ||
         !now.has_labels_of(before);
}

}  // namespace

class EndpointSlices : public Controller {
 public:
  explicit EndpointSlices(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_service(const kit::Informer::Change& change);
  void on_pod(const kit::Informer::Change& change);
  void on_node(const kit::Informer::Change& change);
  void on_slice(const kit::Informer::Change& change);
  void wake_services(const Object& pod, Revision revision, bool urgent);
  void reconcile(kit::Pass& pass);
  std::vector<Object> slices_of(const std::string& key) const;

  bus::Ports ports_;
  kit::Informer& services_;
  kit::Informer& pods_;
  kit::Informer& nodes_;
  kit::Informer& slices_;
  ObjectIndex& pod_index_;
  kit::Reconciler reconciler_;
  SelectorIndex selectors_;                                                      // by Service
  std::map<std::string, std::set<std::string>, std::less<>> slices_by_service_;  // names
  Zones zones_;
  NodeNames reachable_;  // a deleted Node isn't: its Pods stay Ready until they are collected
};

EndpointSlices::EndpointSlices(Shared& shared)
    : ports_(shared.ports),
      services_(shared.informers.of("", "services")),
      pods_(shared.informers.of("", "pods")),
      nodes_(shared.informers.of("", "nodes")),
      slices_(shared.informers.of("discovery.k8s.io", "endpointslices")),
      pod_index_(shared.informers.index("", "pods")),
      // A dead zone changes thousands of Services at once.
      reconciler_(
          shared.ports, shared.client, {.name = "endpointslice", .at_once = kServicesAtOnce},
          {&services_, &pods_, &nodes_, &slices_}, [this](kit::Pass& pass) { reconcile(pass); }) {
  services_.on_change([this](const kit::Informer::Change& c) { on_service(c); });
  pods_.on_change([this](const kit::Informer::Change& c) { on_pod(c); });
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
  slices_.on_change([this](const kit::Informer::Change& c) { on_slice(c); });
}

// ---- events ----

void EndpointSlices::on_service(const kit::Informer::Change& change) {
  const Object& service = change.now ? change.now : change.before;
  if (!service) return;
  std::string key = key_of(service);
  selectors_.erase(key);
  if (change.now && is_managed(service)) {
    boost::json::object labels;
    for (const auto* l : *service.as<core::v1::Service>()->spec()->selector())
      labels[text_of(l->key())] = text_of(l->value());
    auto selector =
        selectors::LabelSelector::from_value(boost::json::object{{"matchLabels", labels}});
    // No Pod has an invalid label.
    if (!selector) selector = selectors::LabelSelector::from_value(nullptr);
    selectors_.put(key, service.ns(), *std::move(selector));
  }
  // The Pods of a new Service are often about to start.
  reconciler_.add(key, revision_of(change),
                  change.before ? bus::Duration() : reconciler_.gather_time());
}

// A Pod that stops taking traffic leaves its Services at once, however busy the cluster is.
void EndpointSlices::on_pod(const kit::Informer::Change& change) {
  const Object &before = change.before, &now = change.now;
  if (selectors_.empty() || (before && now && is_same_endpoint(before, now))) return;
  if (before && has_address(before))
    wake_services(before, revision_of(change), may_lose_traffic(before, now));
  if (now && has_address(now)) wake_services(now, revision_of(change), false);
}

void EndpointSlices::wake_services(const Object& pod, Revision revision, bool urgent) {
  bus::Duration delay{};
  if (!urgent) {
    size_t siblings = pod_index_.count_of(controller_of(pod).uid);
    delay = std::clamp<bus::Duration>(std::chrono::milliseconds(siblings / kPodsPerMillisecond),
                                      reconciler_.gather_time(), std::chrono::seconds(1));
  }
  for (const std::string& key : selectors_.matching(pod.ns(), pod))
    reconciler_.add(key, revision, delay);
}

// Endpoints depend on their node's zone, and on whether its machine is reachable and stays so.
// Before the first list is complete, the Services' own events mark them.
void EndpointSlices::on_node(const kit::Informer::Change& change) {
  auto state = [](const Object& node) {
    bool stops = nodes::shutdown_of(node) == nodes::Shutdown::kStoppingPods;
    return std::pair(node ? node.label(kZone) : std::nullopt,
                     node && !nodelifecycle::is_unreachable(node) && !stops);
  };
  auto [zone, reachable] = state(change.now);
  if (state(change.before) == std::pair(zone, reachable)) return;
  std::string name((change.now ? change.now : change.before).name());
  zone ? void(zones_[name] = *zone) : void(zones_.erase(name));
  reachable ? void(reachable_.insert(name)) : void(reachable_.erase(name));
  if (!nodes_.synced()) return;
  for (const Object& pod : pod_index_.on_node(name)) wake_services(pod, revision_of(change), true);
}

void EndpointSlices::on_slice(const kit::Informer::Change& change) {
  for (const Object* slice : {&change.before, &change.now}) {
    auto service = *slice ? slice->label(kServiceName) : std::nullopt;
    if (!service || slice->label(kManagedBy) != kManager) continue;
    std::string key = std::string(slice->ns()) + "/" + std::string(*service), name(slice->name());
    auto& names = slices_by_service_[key];
    slice == &change.now ? void(names.insert(name)) : void(names.erase(name));
    if (names.empty()) slices_by_service_.erase(key);
    // One pass writes all that a Service needs.
    if (!reconciler_.wrote(key, revision_of(change))) reconciler_.add(key, revision_of(change));
  }
}

// ---- actions ----

std::vector<Object> EndpointSlices::slices_of(const std::string& key) const {
  std::vector<Object> out;
  auto names = slices_by_service_.find(key);
  if (names == slices_by_service_.end()) return out;
  std::string ns = key.substr(0, key.find('/'));
  for (const std::string& name : names->second) {
    if (Object slice = slices_.find(ns, name)) out.push_back(std::move(slice));
  }
  return out;
}

void EndpointSlices::reconcile(kit::Pass& pass) {
  std::vector<Object> slices = slices_of(pass.key());
  Object service = find(services_, pass.key());
  const auto* selector = selectors_.find(pass.key());
  if (!service || service.terminating() || selector == nullptr) {
    for (const Object& s : slices) pass.remove(s.key(), s.uid());
    return;
  }
  std::vector<Object> selected = pod_index_.selected(service.ns(), *selector);
  NodeNames unreachable;
  for (const Object& pod : selected) {
    std::string_view node = node_of(pod);
    if (!node.empty() && !reachable_.contains(node)) unreachable.emplace(node);
  }
  Plan next = plan({service, std::move(selected), std::move(slices), zones_, unreachable});
  std::string prefix = std::string(service.name()).substr(0, kMaxNameLength) + "-";
  for (boost::json::object& slice : next.create) {
    slice["metadata"].as_object()["name"] = prefix + ports_.random.suffix(kSuffix);
    pass.create(*slices_.options().kind, service.ns(), slice);
  }
  for (const Plan::Change& c : next.change) {
    pass.merge_patch(c.slice.key(), c.patch, "", c.slice.uid(), c.slice.revision());
  }
  for (const Object& s : next.remove) pass.remove(s.key(), s.uid());
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<EndpointSlices>(shared);
}

}  // namespace kubus::controllers::endpointslice
