// How PodWorkers keep the addresses of Pods, and wait for their NetworkPolicies and leases.
#include <algorithm>

#include "agents/kubelet/calls/call_meter.h"
#include "agents/kubelet/network/policy_gate.h"
#include "agents/kubelet/workers/pod_workers.h"

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kReportHeldAfter{5};
constexpr const char* kHeldMessage =
    "waiting until the node enforces NetworkPolicies for the Pod's address; read proxy.log there";

}  // namespace

void PodWorkers::track_network(const std::string& uid, const Worker& worker, const Plan& plan,
                               const ObservedPod& observed) {
  bool ended = plan.ending && !worker.memory.paused &&
               std::ranges::none_of(observed.sandboxes, &SandboxStatus::ready) &&
               std::ranges::none_of(observed.containers, may_run);
  if (ended || plan.gone) {
    if (calls_) calls_->release(uid);
    if (gate_) gate_->release(uid);
    return;
  }
  if (calls_ && worker.pod) calls_->observe(*worker.pod, observed.sandbox());
  if (gate_) gate_->observe(uid, observed);
}

bool PodWorkers::awaits_policies(const std::string& uid, const std::string& container) {
  if (!gate_) return false;
  auto held = gate_->hold(*workers_.at(uid).pod, *runtime_view_.of(uid));
  ContainerMemory& memory = memory_of(uid, container);
  if (held && *held >= kReportHeldAfter && memory.reason.empty()) {
    memory.reason = "ContainerCreating";
    memory.message = kHeldMessage;
    record(uid, "", true, "NetworkNotReady", kHeldMessage);
  }
  return held.has_value();
}

bool PodWorkers::awaits_leases(const std::string& uid, const std::string& container) {
  const Worker& worker = workers_.at(uid);
  const auto observed = runtime_view_.of(uid);
  if (!has_leases_ || !worker.pod || observed->sandbox() == nullptr) return false;
  if (has_leases_(*worker.pod, observed->sandbox()->id)) return false;
  ContainerMemory& memory = memory_of(uid, container);
  if (memory.reason.empty()) {
    memory.reason = "ContainerCreating";
    memory.message = "waiting for a lease from the claim's standby, or for the control plane";
  }
  return true;
}

std::vector<std::pair<Object, std::string>> PodWorkers::sandboxes_with(
    std::string_view ns, const std::string& claim, const std::string& directory) const {
  std::vector<std::pair<Object, std::string>> out;
  // An orphan has no worker until the store has listed the Pods.
  for (const std::string& uid : runtime_view_.uids()) {
    if (!uses_claim(uid, ns, claim, directory)) continue;
    const auto observed = runtime_view_.of(uid);
    const Object pod = workers_.contains(uid) ? workers_.at(uid).pod.value_or(Object()) : Object();
    for (const SandboxStatus& sandbox : observed->sandboxes) {
      auto is_in_it = [&](const ContainerStatus& run) {
        return may_run(run) && (run.sandbox_id.empty() || run.sandbox_id == sandbox.id);
      };
      if (sandbox.ready || std::ranges::any_of(observed->containers, is_in_it))
        out.emplace_back(pod, sandbox.id);
    }
  }
  return out;
}

}  // namespace kubus::kubelet
