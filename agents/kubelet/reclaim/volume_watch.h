// Watches each file system that has volumes. When one fills up, it finds the volumes that fill it.
// On other disks than the node's, it also deletes kept volumes; no eviction would help there. Loop
// thread only.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "agents/kubelet/node/gauges.h"
#include "agents/kubelet/node/thresholds.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

bool is_on_same_disk(const std::string& path, const std::string& other);
// Returns how many bytes of another disk than the node's can be used before kept volumes are
// deleted.
int64_t spare_on_volume_disk(const std::string& mount_point);

class VolumeWatch {
 public:
  struct Volumes {
    // Returns the PersistentVolume with a directory of that name; empty if there is none.
    std::function<Object(const std::string&)> find;
    std::function<bool(const std::set<std::string>&)> drop_kept;  // see VolumeKeeper
  };
  struct Edges {
    std::shared_ptr<Gauges> gauges;
    Volumes volumes;
    std::function<void()> on_news;  // the result of with_findings() may have changed
    std::function<void()> on_disk_back;
  };
  VolumeWatch(bus::Ports ports, Edges edges) : ports_(ports), edges_(std::move(edges)) {}

  // Starts a survey, unless one is in progress.
  void check(bool node_disk_is_short);
  // Like VolumeKeeper::drop_kept(), for the volumes whose deletion frees space on the node's disk.
  bool drop_kept_on_node_disk() const;
  // Returns the disk of a directory if it has kept volumes that would give way; otherwise null.
  const VolumeDisk* disk_with_kept_files(const std::string& directory) const;
  const std::vector<VolumeDisk>& disks() const { return disks_.mounted; }
  // Sets `full_volume_disks` and `largest_volumes`.
  Pressure with_findings(Pressure pressure) const;

 private:
  struct Measurement {
    std::string mount_point;
    int64_t percent_free = 0;
    bus::Instant at;
    std::string text;
  };
  void on_survey(VolumeDisks disks, bool was_freeing);
  const VolumeDisk* reported_disk() const;
  void measure(const VolumeDisk& disk);

  bus::Ports ports_;
  Edges edges_;
  VolumeDisks disks_;  // the fullest first
  Measurement measured_;
  bool node_disk_is_short_ = false, surveying_ = false, measuring_ = false;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
