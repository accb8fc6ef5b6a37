// Decides which snapshots and rounds a node prunes, and whether there is room for a manual
// snapshot. Pure.
#pragma once

#include <set>

#include "agents/kubelet/storage/pool/catalog.h"
#include "agents/kubelet/storage/pool/space.h"
#include "agents/kubelet/storage/snapshots/record.h"

namespace kubus::kubelet {

// Each volume keeps its newest snapshots of these sorts.
inline constexpr size_t kKeptHourly = 24, kKeptDaily = 7, kKeptReleases = 5, kKeptHeld = 4;

// The rounds of a standby that are no copy of a claim, and only make the next stream shorter.
struct SpareRounds {
  enum class Reason : uint8_t {
    kEnded,    // the next pair may build on them
    kSurplus,  // a source has more than its newest one
    kStalled   // the last one that a source has in common with a standby that gets no rounds
  };
  std::string standby;  // its uid
  Reason reason = Reason::kEnded;
  int64_t ended_at = 0;
  std::vector<std::string> volumes = {};
};

struct PoolSurvey {
  std::set<std::string> volumes = {};  // that have a directory
  PoolPressure pressure = PoolPressure::kRoomy;
  btrfs::Space space = {};
  std::map<std::string, int64_t> set_aside_bytes = {};  // that only it takes, by the snapshot's id
  std::map<std::string, int64_t> round_bytes = {};      // that only single rounds take, by volume
  std::vector<SpareRounds> spare_rounds = {};
  bool sizes_are_limits = false;

  bool is_tight() const { return pressure >= PoolPressure::kTight; }
};

struct Prunable {
  PoolArea area = PoolArea::kSnapshots;
  std::string id;  // of the snapshot, or of the standby whose spare rounds go
};

// Returns what to delete next; nothing if all stays. `needed`: snapshots that reverts use.
//
// A tight pool loses the rounds of ended pairs and surplus ones, then the snapshots that people
// have deleted, and then automatic ones. If it is short, the held ones among these follow, and at
// last the rounds of stalled standbys. Of each sort of snapshot, the oldest goes first.
std::optional<Prunable> next_to_prune(const SnapshotRecords& records, const PoolSurvey& pool,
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
