#include "agents/kubelet/web/pressure_meter.h"

#include <fmt/format.h>

#include "agents/kubelet/volumes/volumes.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

// Returns the directories of claims and of limited emptyDirs in memory, by "UID/VOLUME".
VolumeMeter::Paths file_systems_of(const Object& pod, const VolumeMeter::Paths& claims,
                                   const Identity& identity) {
  VolumeMeter::Paths out;
  const std::string uid(pod.uid());
  for (const storage::PodClaim& claim : storage::claims_of(pod)) {
    if (claims.contains(claim.name))
      out[fmt::format("{}/{}", uid, claim.volume)] = claims.at(claim.name);
  }
  for (const auto* volume : Elements(pod.as<core::v1::Pod>()->spec()->volumes())) {
    const auto* dir = volume->empty_dir();
    if (dir && dir->size_limit() && text_of(dir->medium()) == "Memory")
      out[fmt::format("{}/{}", uid, text_of(volume->name()))] =
          volume_directory(identity.volumes_dir(uid), *volume);
  }
  return out;
}

}  // namespace

PressureMeter::PressureMeter(bus::Ports ports, const kit::Informer& pods, PodWorkers& workers,
                             const DiskWatch& disk, Keeper& keeper)
    : ports_(ports),
      keeper_(keeper),
      volumes_(ports.clock, [&workers](const Object& pod, const auto& found) {
        workers.mounts().locate_claims(pod, [&workers, pod, found](const auto& claims) {
          found(file_systems_of(pod, claims, workers.identity()));
        });
      }) {
  keeper.on_measured(lifetime_.bind([this, &pods, &disk](const std::vector<Usage>& containers) {
    measure_throttling(containers);
    measure_volumes(pods, disk);
  }));
}

void PressureMeter::measure_throttling(const std::vector<Usage>& containers) {
  std::set<std::string> ids;
  for (const Usage& container : containers) ids.insert(container.container_id);
  auto now = std::make_shared<std::map<std::string, CgroupStats>>();
  auto compare = [this, now, containers] {
    auto last = std::exchange(last_, *now);
    if (!last) return;
    for (const Usage& c : containers) {
      const CgroupStats &before = (*last)[c.container_id], &after = (*now)[c.container_id];
      if (after.periods <= before.periods) continue;  // it is idle, or has no limit
      keeper_.keep_pressure(
          value_or_empty(c.labels, kPodUid),
          {"cpu", value_or_empty(c.labels, kContainerName),
           after.throttled_periods - before.throttled_periods, after.periods - before.periods});
    }
  };
  ports_.workers.run(
      "snapshot", [now, ids] { *now = read_cgroups("/sys/fs/cgroup", ids); },
      lifetime_.bind(compare));
}

void PressureMeter::measure_volumes(const kit::Informer& pods, const DiskWatch& disk) {
  std::vector<Object> running;
  for (const auto& [name, pod] : pods.all()) {
    if (pod.field("status.phase") == "Running") running.push_back(pod);
  }
  volumes_.measure(running, [this](const VolumeUses& uses) {
    for (const auto& [key, use] : uses) {
      std::string_view name = key.second;
      const std::string uid(take_until(&name, '/'));
      keeper_.keep_pressure(uid, {"volume", std::string(name), use.available, use.capacity});
    }
  });
  for (const auto& [pod, use] : disk.last()) {
    for (const auto& [name, used] : use.volumes) {
      const auto limit =
          Quantity::parse(text_of(volume_named(pod, name)->empty_dir()->size_limit()));
      if (!limit || limit->units() <= 0) continue;
      const auto total = static_cast<uint64_t>(limit->units());
      keeper_.keep_pressure(std::string(pod.uid()),
                            {"volume", name, total - std::min<uint64_t>(total, used), total});
    }
  }
}

}  // namespace kubus::kubelet
