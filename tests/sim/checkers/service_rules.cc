#include "tests/sim/checkers/service_rules.h"

#include <algorithm>
#include <vector>

#include "schemas/bus/event_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/controllers/pods.h"

namespace kubus::sim {
namespace {

using controllers::nodelifecycle::is_unreachable;

constexpr std::chrono::nanoseconds kRecoveredAfter = std::chrono::minutes(1);
// Until the next test of the probes has shown a new firewall, late heartbeats look like a failure.
constexpr std::chrono::nanoseconds kFirewallUnnoticed = std::chrono::seconds(5);

struct PodEndpoint {
  std::string pod, uid, node;
  bool ready = false;
};

std::vector<PodEndpoint> pod_endpoints(const Object& slice) {
  std::vector<PodEndpoint> out;
  const auto* all = slice ? slice.as<discovery::v1::EndpointSlice>()->endpoints() : nullptr;
  if (all == nullptr) return out;
  for (const auto* endpoint : *all) {
    const auto* pod = endpoint->target_ref();
    if (pod == nullptr) continue;
    out.push_back({string_of(pod->name()), string_of(pod->uid()), string_of(endpoint->node_name()),
                   endpoint->conditions()->ready().value_or(true)});
  }
  return out;
}

}  // namespace

ServiceRules::ServiceRules(Cluster& cluster, Chronicle& chronicle, Story& story)
    : cluster_(cluster), chronicle_(chronicle), story_(story) {
  chronicle.listen(
      [this](const kit::EventView& event, const Object& before) { on_event(event, before); });
}

void ServiceRules::on_event(const kit::EventView& event, const Object& before) {
  std::string_view resource = text_of(event->resource());
  if (resource != "pods" && resource != "nodes" && resource != "endpointslices") return;
  Object now = event->type() == wire::EventType::Deleted ? Object() : *event.object();
  if (resource == "nodes") return check_node(now, before);
  if (resource == "endpointslices") return check_last_endpoints(now, before);
  std::string uid(text_of(event->uid()));
  if (now && controllers::ready(now) && !now.terminating()) {
    ready_since_ns_.emplace(uid, cluster_.world.now_ns());
  } else if (ready_since_ns_.erase(uid) > 0) {
    interrupted_.insert(uid);
  }
}

void ServiceRules::check_node(const Object& node, const Object& before) {
  if (!node || is_unreachable(node) == is_unreachable(before)) return;
  std::string name(node.name());
  if (is_unreachable(node)) {
    story_.count("machine out of service");
    auto firewall = firewall_since_ns_.find(name);
    bool excused = firewall != firewall_since_ns_.end() &&
                   cluster_.world.now_ns() - firewall->second < kFirewallUnnoticed.count();
    if (!machines_[name].has_failed && !excused)
      story_.wrong("Services", name + " works, but is unreachable");
    return;
  }
  if (!within_) return;
  // A kubelet that freezes between its start and its first heartbeat looks like a returned cable.
  const bus::sim::Host* agent = cluster_.process("kubelet-" + name).host();
  if (agent != nullptr && agent->paused()) return;
  auto machine = std::ranges::find(cluster_.machines(), name, &Machine::name);
  auto running = std::ranges::count_if((*machine)->runtime->containers(), [](const auto& c) {
    return c.second.state == kubelet::ContainerState::kRunning;
  });
  auto ready = std::ranges::count_if(chronicle_.all("pods"), [&](const Object& pod) {
    return pod.field("spec.nodeName") == name && ready_since_ns_.contains(pod.uid());
  });
  if (ready > running) story_.wrong("Services", name + " is in service before its Pods run");
}

// The Services of scenarios fit into one slice.
void ServiceRules::check_last_endpoints(const Object& slice, const Object& before) {
  if (!slice || std::ranges::any_of(pod_endpoints(slice), &PodEndpoint::ready)) return;
  for (const PodEndpoint& endpoint : pod_endpoints(before)) {
    if (endpoint.ready && !interrupted_.contains(endpoint.uid))
      story_.wrong("Services", slice.key().str() + " loses its last endpoint, " + endpoint.pod);
  }
}

void ServiceRules::look() {
  for (const auto& machine : cluster_.machines()) {
    MachineState& state = machines_[machine->name];
    if (state.works != machine->works()) state = {machine->works(), true, cluster_.world.now_ns()};
    if (machine->probe_filters > 0)
      firewall_since_ns_.emplace(machine->name, cluster_.world.now_ns());
    if (state.works && cluster_.world.now_ns() - state.since_ns > kRecoveredAfter.count())
      state.has_failed = false;
  }
  if (!within_) return;
  for (const Object& slice : chronicle_.all("endpointslices")) check_in_time(slice);
}

void ServiceRules::check_in_time(const Object& slice) {
  int64_t limit_ns = cluster_.world.now_ns() - within_->count();
  std::vector<PodEndpoint> endpoints = pod_endpoints(slice);
  // Those whose Pod and machine have been as they are for long enough.
  std::erase_if(endpoints, [&](const PodEndpoint& endpoint) {
    auto ready = ready_since_ns_.find(endpoint.uid);
    return ready == ready_since_ns_.end() || ready->second > limit_ns ||
           machines_[endpoint.node].since_ns > limit_ns;
  });
  auto works = [this](const PodEndpoint& endpoint) { return machines_[endpoint.node].works; };
  if (std::ranges::none_of(endpoints, works)) return;
  for (const PodEndpoint& endpoint : endpoints) {
    if (endpoint.ready == works(endpoint)) continue;
    story_.wrong("Services", endpoint.pod + " on " + endpoint.node +
                                 (endpoint.ready ? " is still in service" : " is out of service"));
  }
}

void ServiceRules::check_end() {
  for (const Object& node : chronicle_.all("nodes")) {
    if (is_unreachable(node)) story_.wrong("Services", node.key().str() + " stays unreachable");
  }
}

}  // namespace kubus::sim
