// The devices of PodWorkers' containers.
#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"

namespace kubus::kubelet {
namespace {

// Extended resources that no plugin offers need nothing here: the scheduler counts them.
std::map<std::string, int64_t> wanted_devices(const core::v1::Container& c,
                                              const DeviceManager& devices) {
  std::map<std::string, int64_t> out;
  const auto* limits = c.resources() ? c.resources()->limits() : nullptr;
  for (size_t i = 0; limits && i < limits->size(); ++i) {
    std::string name = string_of(limits->Get(i)->key());
    auto amount = Quantity::parse(text_of(limits->Get(i)->value()));
    if (amount && amount->units() > 0 && devices.manages(name)) out[name] = amount->units();
  }
  return out;
}

void add_ids(const DeviceIds& from, DeviceIds* to) {
  for (const auto& [resource, ids] : from)
    (*to)[resource].insert((*to)[resource].end(), ids.begin(), ids.end());
}

}  // namespace

void PodWorkers::get_devices(const std::string& uid, const std::string& container) {
  auto finish = [this, uid, container](Result<DeviceGrant> grant) {
    Worker* worker = find(uid);
    if (!worker) return;
    if (!grant) return settle(uid, container, grant.error(), "CreateContainerConfigError");
    worker->devices.erase(container);
    if (!grant->ids.empty()) worker->devices[container] = *std::move(grant);
    memory_of(uid, container).resolved = true;
    settle(uid, container, {}, "");
  };
  const auto* c = devices_ ? container_of(*workers_[uid].pod, container) : nullptr;
  auto wanted = c ? wanted_devices(*c, *devices_) : std::map<std::string, int64_t>();
  if (wanted.empty()) return finish(DeviceGrant());
  devices_->allocate({std::move(wanted), devices_of(uid, container),
                      [this, uid, container] { return devices_in_use(uid, container); }},
                     lifetime_.bind(finish));
}

// After a restart of the kubelet only the containers themselves have the ids.
DeviceIds PodWorkers::devices_of(const std::string& uid, const std::string& container) const {
  auto worker = workers_.find(uid);
  if (worker != workers_.end()) {
    auto granted = worker->second.devices.find(container);
    if (granted != worker->second.devices.end()) return granted->second.ids;
  }
  auto observed = runtime_view_.of(uid);
  const ContainerStatus* last = observed->latest(container);
  auto text = last ? last->annotations.find(kDevices) : Labels::const_iterator();
  return last && text != last->annotations.end() ? parse_device_text(text->second) : DeviceIds();
}

// Containers of finished Pods and init containers that have completed need their devices no more.
DeviceIds PodWorkers::devices_in_use(const std::string& but_uid,
                                     const std::string& but_container) const {
  DeviceIds out;
  for (const auto& [uid, worker] : workers_) {
    auto observed = runtime_view_.of(uid);
    const DesiredPod* pod = worker.pod ? &worker.desired : nullptr;
    for (const ContainerStatus& c : observed->containers) {
      bool orphan = !pod || pod->finished;
      if (orphan && may_run(c)) add_ids(devices_of(uid, c.name), &out);
    }
    if (!pod || pod->finished) continue;
    for (const DesiredContainer& c : pod->containers) {
      if (uid == but_uid && c.name == but_container) continue;
      const ContainerStatus* last = observed->latest(c.name);
      bool completed = c.init && !c.sidecar && last && ended(*last) && last->exit_code == 0;
      if (!completed) add_ids(devices_of(uid, c.name), &out);
    }
  }
  return out;
}

}  // namespace kubus::kubelet
