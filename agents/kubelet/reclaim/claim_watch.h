// Stops the writers of a confined namespace whose claims are taking the last part of a disk that
// other namespaces need. No eviction frees a claim, so that must happen before the disk is full.
// Pools have quotas instead. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "agents/kubelet/node/confined_namespaces.h"
#include "agents/kubelet/node/thresholds.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class ClaimWatch {
 public:
  struct Edges {
    std::shared_ptr<Gauges> gauges;
    std::function<Object(const std::string&)> find_volume;  // see VolumeWatch::Volumes
    IsConfined is_confined;
    std::function<std::vector<Object>()> pods;  // of this node, that haven't ended
    std::function<void(const Object& pod, const std::string& why)> stop;
  };
  ClaimWatch(bus::Ports ports, Edges edges, std::vector<Threshold> thresholds)
      : ports_(ports), edges_(std::move(edges)), thresholds_(std::move(thresholds)) {}

  // Call it after each survey.
  void check(const std::vector<VolumeDisk>& disks);
  // Returns why the Pod's containers must wait. A Pod without a controller may start, so that a
  // person can delete files; it is stopped if the claim grows.
  Status check_start(const Object& pod) const;
  bool is_measuring() const;
  // Whether it holds back the writers of a claim on the node's own disk.
  bool holds_node_disk() const;

 private:
  struct Claim {
    std::string ns, name;  // empty: the volume isn't bound, or is in a pool
    // From before the disk was nearly full. Not set: the next measurement takes its place.
    std::optional<FileUse> before;
    FileUse use;
    bool has_grown = false;  // in the last measurement, unless its writers were stopped since
    bool is_held = false;
  };
  struct Disk {
    std::map<std::string, Claim> claims;  // by the name of the directory
    FileUse free_when_measured;
    bool is_measuring = false, is_node_disk = false;
  };
  void update_claims(const VolumeDisk& disk, Disk* state) const;
  bool is_nearly_full(const VolumeDisk& disk) const;
  void measure(const VolumeDisk& disk, Disk* state);
  void judge(const VolumeDisk& disk, Disk* state);
  static bool mounts(const Object& pod, const Claim& claim);
  static std::string why_held(const Claim& claim);

  bus::Ports ports_;
  Edges edges_;
  std::vector<Threshold> thresholds_;
  std::map<std::string, Disk> disks_;  // by mount point
  bool has_checked_ = false;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
