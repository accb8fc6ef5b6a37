// Measures how near Pods are to their limits of CPU and of volumes. Loop thread only.
#pragma once

#include "agents/kubelet/kept/keeper.h"
#include "agents/kubelet/web/cgroup_stats.h"
#include "agents/kubelet/web/volume_meter.h"
#include "agents/kubelet/workers/disk_watch.h"
#include "agents/kubelet/workers/pod_workers.h"

namespace kubus::kubelet {

class PressureMeter {
 public:
  // All must outlive it. It measures whenever the keeper does, and passes the results to it.
  PressureMeter(bus::Ports ports, const kit::Informer& pods, PodWorkers& workers,
                const DiskWatch& disk, Keeper& keeper);

 private:
  void measure_throttling(const std::vector<Usage>& containers);
  void measure_volumes(const kit::Informer& pods, const DiskWatch& disk);

  bus::Ports ports_;
  Keeper& keeper_;
  VolumeMeter volumes_;
  std::optional<std::map<std::string, CgroupStats>> last_;  // by container id
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
