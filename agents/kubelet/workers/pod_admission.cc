// PodWorkers: whether a new Pod fits on the node. A Pod that names its node has passed no
// scheduler.
#include "agents/kubelet/workers/pod_admission.h"

#include <algorithm>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/storage/node_selector.h"

namespace kubus::kubelet {
namespace {

const core::v1::NodeSelector* required_affinity(const core::v1::PodSpec& spec) {
  const auto* affinity = spec.affinity() ? spec.affinity()->node_affinity() : nullptr;
  return affinity ? affinity->required_during_scheduling_ignored_during_execution() : nullptr;
}

// Returns the ports of the node that the Pod occupies while it runs.
std::vector<PortMapping> occupied_ports(const Object& pod) {
  std::vector<PortMapping> out;
  for (const DesiredContainer& c : read_pod(pod).containers) {
    if (!c.init || c.sidecar) add_host_ports(*container_of(pod, c.name), &out);
  }
  return out;
}

bool ports_collide(const PortMapping& a, const PortMapping& b) {
  auto anywhere = [](const PortMapping& p) { return p.host_ip.empty() || p.host_ip == "0.0.0.0"; };
  return a.host_port == b.host_port && a.protocol == b.protocol &&
         (a.host_ip == b.host_ip || anywhere(a) || anywhere(b));
}

std::optional<Eviction> shortage_of(const char* reason, const std::string& resource, int64_t wanted,
                                    int64_t used, int64_t capacity) {
  if (wanted == 0 || wanted <= capacity - used) return std::nullopt;
  return Eviction{.message = "Node didn't have enough resource: " + resource + ", requested: " +
                             std::to_string(wanted) + ", used: " + std::to_string(used) +
                             ", capacity: " + std::to_string(capacity),
                  .reason = reason};
}

}  // namespace

std::optional<Eviction> label_mismatch(const Object& pod, const Object& node,
                                       const std::string& name) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec) return std::nullopt;
  auto label = [&](std::string_view key) -> std::optional<std::string_view> {
    return node ? node.label(key) : std::nullopt;
  };
  std::string why;
  if (!storage::selects(required_affinity(*spec), {name, label}))
    why = "the node doesn't match the Pod's required node affinity";
  if (spec->node_selector()) {
    for (const auto* e : *spec->node_selector()) {
      if (label(text_of(e->key())) == text_of(e->value())) continue;
      why = "spec.nodeSelector requires the label " + string_of(e->key()) + "=" +
            string_of(e->value()) + ", which the node lacks";
    }
  }
  if (why.empty()) return std::nullopt;
  return Eviction{.message = why, .reason = "NodeAffinity"};
}

std::optional<Eviction> conflict_with(const Object& pod, const std::vector<const Object*>& others,
                                      const Room& allocatable, int64_t max_pods,
                                      std::optional<Room> requested) {
  std::vector<PortMapping> ports = occupied_ports(pod);
  Room wanted = requests_of(pod), used = requested.value_or(Room());
  for (const Object* other : others) {
    if (!requested && (wanted.cpu > 0 || wanted.memory > 0)) used.add(requests_of(*other));
    if (ports.empty()) continue;
    std::vector<PortMapping> taken = occupied_ports(*other);
    auto port =
        std::find_first_of(ports.begin(), ports.end(), taken.begin(), taken.end(), ports_collide);
    if (port == ports.end()) continue;
    return Eviction{.message = "another Pod of the node has the hostPort " +
                               std::to_string(port->host_port) + "/" + port->protocol,
                    .reason = "NodePorts"};
  }
  if (is_critical(pod)) return std::nullopt;
  if (auto full = shortage_of("OutOfpods", "pods", 1, std::ssize(others), max_pods)) return full;
  if (auto full = shortage_of("OutOfcpu", "cpu", wanted.cpu, used.cpu, allocatable.cpu))
    return full;
  return shortage_of("OutOfmemory", "memory", wanted.memory, used.memory, allocatable.memory);
}

void PodWorkers::retry_admissions() {
  if (!arrivals_.empty()) step_soon();
}

void PodWorkers::admit_arrivals() {
  // Pods that have started come first: their place is theirs, whatever has changed since.
  for (const std::string& uid : arrivals_) {
    Worker* worker = find(uid);
    if (!worker || !worker->pod) continue;
    const DesiredPod& pod = worker->desired;
    if (pod.started_at > 0 || pod.finished || pod.terminating || runtime_view_.of(uid)->sandbox())
      worker->admission = Admission::kAdmitted;
  }
  std::erase_if(arrivals_, [this](const std::string& uid) {
    Worker* worker = find(uid);
    if (!worker || !worker->pod) return true;
    if (worker->admission == Admission::kWaiting && all_known_) decide_admission(uid, *worker);
    if (worker->admission == Admission::kWaiting) return false;
    dirty_.insert(uid);
    return true;
  });
}

void PodWorkers::decide_admission(const std::string& uid, Worker& worker) {
  auto [node, current] = node_view_(worker.pod->revision());
  std::optional<Eviction> refusal = label_mismatch(*worker.pod, node, identity_.node);
  // The scheduler may have seen a label that hasn't arrived here yet.
  if (refusal && (!node || !current)) return;
  if (!refusal && conflict_of(worker, true)) {
    refusal = conflict_of(worker, false);
    if (!refusal) return;  // it fits once others have ended
  }
  worker.admission = refusal ? Admission::kRejected : Admission::kAdmitted;
  if (refusal) reject(uid, *std::move(refusal));
}

std::optional<Eviction> PodWorkers::conflict_of(const Worker& arrival, bool with_ending) const {
  std::vector<const Object*> others;
  Room requested;
  int64_t now = ports_.clock.wall_ns();
  for (const auto& [uid, other] : workers_) {
    if (!other.pod || other.admission != Admission::kAdmitted || other.desired.finished) continue;
    if (!with_ending && must_end(other.desired, other.memory, now)) continue;
    others.push_back(&*other.pod);
    requested.add(other.requests);
  }
  return conflict_with(*arrival.pod, others,
                       {identity_.allocatable_cpu_milli, identity_.allocatable_memory_bytes},
                       identity_.max_pods, requested);
}

void PodWorkers::reject(const std::string& uid, Eviction why) {
  why.message.insert(0, "Pod was rejected: ");
  evict(uid, std::move(why));
}

}  // namespace kubus::kubelet
