// The Events of PodWorkers.
#include <algorithm>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kubelet {
namespace {

std::string field_of(const Object& pod, const std::string& container) {
  if (container.empty()) return "";
  auto in = [&](const auto* list) {
    return list && std::any_of(list->begin(), list->end(),
                               [&](const auto* c) { return text_of(c->name()) == container; });
  };
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  const char* list = in(spec->init_containers())        ? "initContainers"
                     : in(spec->ephemeral_containers()) ? "ephemeralContainers"
                                                        : "containers";
  return "spec." + std::string(list) + "{" + container + "}";
}

}  // namespace

void PodWorkers::record(const std::string& uid, const std::string& container, bool warning,
                        const char* reason, const std::string& message) {
  Worker* worker = find(uid);
  if (!worker || !worker->pod) return;
  record_({*worker->pod, warning, reason, message, field_of(*worker->pod, container)});
}

void PodWorkers::record_pulled(const std::string& uid, const std::string& container,
                               const std::string& image, bus::Duration took) {
  auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(took).count();
  record(uid, container, false, "Pulled",
         "Successfully pulled image \"" + image + "\" in " + std::to_string(ms) + "ms");
}

void PodWorkers::record_failure(const std::string& uid, const std::string& container,
                                const std::string& reason, const std::string& message) {
  if (message == kAwaitsCertificates) return;
  if (reason == "ErrImageNeverPull")
    return record(uid, container, true, "ErrImageNeverPull", message);
  if (reason == "ImagePullBackOff") return record(uid, container, false, "BackOff", message);
  if (reason == "InvalidImageName") return record(uid, container, true, "InspectFailed", message);
  if (reason == "ContainerCreating") return record(uid, "", true, "FailedMount", message);
  record(uid, container, true, "Failed", (reason == "ErrImagePull" ? "" : "Error: ") + message);
  if (reason == "ErrImagePull") record(uid, container, true, "Failed", "Error: ErrImagePull");
}

// Reports a delayed restart, once for each run.
void PodWorkers::record_back_off(const std::string& uid, Worker& worker, const DesiredPod& desired,
                                 const ObservedPod& observed) {
  if (worker.memory.ending_since > 0) return;
  for (const DesiredContainer& c : desired.containers) {
    const ContainerStatus* last = observed.latest(c.name);
    if (!last || !ended(*last) || !wants_restart(desired, c, *last)) continue;
    if (ends_on_request(c, *last) || ports_.clock.wall_ns() >= restart_due(*last)) continue;
    if (std::exchange(worker.memory.containers[c.name].back_off_recorded, last->id) == last->id)
      continue;
    record(uid, c.name, true, "BackOff",
           "Back-off restarting failed container " + c.name + " in pod " + desired.name + "_" +
               desired.ns + "(" + uid + ")");
  }
}

void PodWorkers::on_probe_failed(const Prober::Key& key, ProbeKind kind,
                                 const std::string& message) {
  record(key.uid, key.container, true, "Unhealthy",
         std::string(name_of(kind)) + phrase::kProbeFailed + " " + message);
}

}  // namespace kubus::kubelet
