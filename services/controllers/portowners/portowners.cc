// Records on each Node which workloads and Services hold its ports, and deletes the Pods whose port
// an administrator has assigned to the machine or to another namespace. Loop thread only.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "bus/kit/reconciler.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/balancing/node_addresses.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/rollouts/progress.h"
#include "services/controllers/controller.h"
#include "services/controllers/pods.h"
#include "services/controllers/portowners/plan.h"
#include "services/controllers/values.h"

namespace kubus::controllers::portowners {
namespace {

using machine_ports::Use;
using machine_ports::Uses;

// An absence is rare, so it is polled instead of following all workloads.
constexpr bus::Duration kAbsenceRecheck = std::chrono::seconds(1);

bool may_use_nodes(const Object& service) {
  const auto* spec = service ? service.as<core::v1::Service>()->spec() : nullptr;
  return balancing::has_condition(service) || (spec != nullptr && spec->external_ips() != nullptr);
}

// `requested`: also the ports of a load balancer that the node doesn't serve now.
Uses uses_of_service(const Object& service, const Object& node, bool requested) {
  const boost::json::object spec = part_of(service, "spec");
  const std::string owner = fmt::format("{}/service/{}", service.ns(), service.name());
  Uses out = machine_ports::uses_at(spec, machine_ports::external_addresses_on(spec, node), owner);
  if (!balancing::has_condition(service)) return out;
  for (Use& use : machine_ports::uses_at(spec, balancing::addresses_of(node), owner)) {
    if (requested || balancing::is_granted(service, {use.port, use.protocol}, use.address))
      out.push_back(std::move(use));
  }
  return out;
}

// The store would admit the replacement of a Pod that has lost the port to its own namespace.
bool has_lost_port(const machine_ports::Record& record, const Uses& uses) {
  const machine_ports::Record assigned{.exclusive = record.exclusive,
                                       .assignments = record.assignments};
  return std::ranges::any_of(
      uses, [&](const Use& use) { return assigned.foreign_obstacle_to(use).has_value(); });
}

}  // namespace

class PortOwners : public Controller {
 public:
  explicit PortOwners(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(std::move(fence));
  }

 private:
  void add_all(Revision revision);
  void reconcile(kit::Pass& pass);
  bool returns(const Use& holder, const Object& node) const;

  kit::Informer &nodes_, &services_, &settings_;
  ObjectIndex& pods_;
  std::map<std::string_view, kit::Informer*> workloads_;  // by the kind in an owner
  kit::Reconciler reconciler_;
  std::set<std::string> service_keys_;  // for which may_use_nodes() is true
  bool exclusive_ = false;
};

PortOwners::PortOwners(Shared& shared)
    : nodes_(shared.informers.of("", "nodes")),
      services_(shared.informers.of("", "services")),
      settings_(shared.informers.of("kubus.io", "clustersettings")),
      pods_(shared.informers.index("", "pods")),
      workloads_{{"deployment", &shared.informers.of("apps", "deployments")},
                 {"statefulset", &shared.informers.of("apps", "statefulsets")},
                 {"daemonset", &shared.informers.of("apps", "daemonsets")}},
      reconciler_(shared.ports, shared.client, {.name = "port-owners"},
                  {&nodes_, &services_, &settings_, &shared.informers.of("", "pods")},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  for (const auto& [kind, informer] : workloads_) reconciler_.follow(*informer);
  nodes_.on_change([this](const kit::Informer::Change& c) {
    if (c.now && c.now.annotation(machine_ports::kListeners))
      reconciler_.add(std::string(c.now.name()), revision_of(c));
  });
  shared.informers.of("", "pods").on_change([this](const kit::Informer::Change& c) {
    for (const Object* pod : {&c.before, &c.now}) {
      if (!machine_ports::uses_of(*pod).empty() && !node_of(*pod).empty())
        reconciler_.add(std::string(node_of(*pod)), revision_of(c));
    }
  });
  services_.on_change([this](const kit::Informer::Change& c) {
    if (!may_use_nodes(c.before) && !may_use_nodes(c.now)) return;
    if (c.before) service_keys_.erase(key_of(c.before));
    if (may_use_nodes(c.now)) service_keys_.insert(key_of(c.now));
    add_all(revision_of(c));
  });
  settings_.on_change([this](const kit::Informer::Change& c) {
    const bool exclusive = c.now && flag_in(part_of(c.now, "spec"), "exclusivePorts");
    if (std::exchange(exclusive_, exclusive) != exclusive) add_all(revision_of(c));
  });
}

void PortOwners::add_all(Revision revision) {
  for (const auto& [key, node] : nodes_.all()) {
    if (node.annotation(machine_ports::kListeners)) reconciler_.add(key.second, revision);
  }
}

// A workload returns while its template has the port, and it lacks Pods on the other nodes.
bool PortOwners::returns(const Use& holder, const Object& node) const {
  const std::string_view name = std::string_view(holder.owner).substr(holder.owner.rfind('/') + 1);
  auto has_port = [&](const Uses& uses) {
    return std::ranges::any_of(uses, [&](const Use& use) { return use.overlaps(holder); });
  };
  if (holder.kind() == "service") {
    const Object service = services_.find(holder.ns(), name);
    return service && has_port(uses_of_service(service, node, true));
  }
  const auto informer = workloads_.find(holder.kind());
  if (informer == workloads_.end()) return false;
  const Object workload = informer->second->find(holder.ns(), name);
  if (!workload || workload.terminating()) return false;
  const boost::json::value whole = codec::to_value(workload.kind(), workload.bytes());
  const boost::json::object& spec = object_in(whole, "spec");
  const auto selector = selectors::LabelSelector::from_value(object_in(spec, "selector"));
  if (!selector ||
      !has_port(machine_ports::uses_in(object_in(object_in(spec, "template"), "spec"), "")))
    return false;
  const auto elsewhere =
      std::ranges::count_if(pods_.selected(holder.ns(), *selector), [&](const Object& pod) {
        return active(pod) && !node_of(pod).empty() && node_of(pod) != node.name();
      });
  return elsewhere < rollouts::progress_of(whole.as_object()).wanted;
}

void PortOwners::reconcile(kit::Pass& pass) {
  const Object node = nodes_.find("", pass.key());
  // Guests, simulated nodes and nodes of earlier releases don't report their listeners.
  if (!node || !node.annotation(machine_ports::kListeners)) return;
  const auto record = machine_ports::Record::of(node);
  Uses present;
  for (const Object& pod : pods_.on_node(node.name())) {
    const Uses uses = machine_ports::uses_of(pod);
    if (uses.empty() || pods::is_finished(pod)) continue;
    if (!pod.terminating() && has_lost_port(record, uses)) return pass.remove(pod.key(), pod.uid());
    // Until the Pod has an address, the kubelet may still refuse the port.
    if (!pods::reported_address(pod, ip::Family::kV4).empty())
      present.insert(present.end(), uses.begin(), uses.end());
  }
  for (const std::string& key : service_keys_) {
    const Uses uses = uses_of_service(find(services_, key), node, false);
    present.insert(present.end(), uses.begin(), uses.end());
  }
  const Holders holders =
      next_holders(record, present, [&](const Use& holder) { return returns(holder, node); });
  if (holders.has_absent) pass.again_after(kAbsenceRecheck);
  if (holders.all == record.holders && exclusive_ == record.exclusive) return;
  boost::json::object patch;
  boost::json::object& annotations = make_object(make_object(patch, "metadata"), "annotations");
  annotations[machine_ports::kHolders] = machine_ports::encode(holders.all);
  annotations[machine_ports::kExclusive] = exclusive_ ? "true" : "false";
  pass.merge_patch(node.key(), boost::json::serialize(patch), "", node.uid(), node.revision());
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<PortOwners>(shared);
}

}  // namespace kubus::controllers::portowners
