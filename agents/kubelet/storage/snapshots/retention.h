// Decides which snapshots a node prunes, and whether there is room for a manual one. Pure.
#pragma once

#include <set>

#include "agents/kubelet/storage/pool/space.h"
#include "agents/kubelet/storage/snapshots/record.h"

namespace kubus::kubelet {

// Each volume keeps its newest snapshots of these sorts.
inline constexpr size_t kKeptHourly = 24, kKeptDaily = 7, kKeptReleases = 5, kKeptHeld = 4;

struct PoolSurvey {
  std::set<std::string> volumes = {};  // that have a directory
  PoolPressure pressure = PoolPressure::kRoomy;
  btrfs::Space space = {};
  std::map<std::string, int64_t> set_aside_bytes = {};  // that only it takes, by the snapshot's id
  bool sizes_are_limits = false;

  bool is_tight() const { return pressure >= PoolPressure::kTight; }
};

// Returns the id of the next snapshot to delete; "" if all stay. `needed`: ids that reverts use.
// Under pressure, the snapshots that people have deleted go first, then automatic ones, and at last
// the held ones among these. Of each sort, the oldest goes first.
std::string next_to_prune(const SnapshotRecords& records, const PoolSurvey& pool,
                          std::set<std::string> needed, int64_t now);

struct VolumeRoom {
  int64_t capacity = 0, used = 0;
  int64_t pinned = 0;  // the sum of what its manual and set-aside snapshots refer to
  bool is_taken = false;
};

// In a pool that reserves shares: whether a manual snapshot leaves the other volumes their quotas,
// even if all files of the taken volumes are rewritten afterwards. `volumes`: all of the pool.
bool has_room_for_manual(const std::vector<VolumeRoom>& volumes, int64_t available);

}  // namespace kubus::kubelet
