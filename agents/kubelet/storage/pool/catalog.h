// Lists the subvolumes of a pool, and what keeps each of them there.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/host/node/pool/pool_layout.h"

namespace kubus::kubelet {

enum class PoolArea : uint8_t { kVolumes, kSnapshots, kRounds, kBackups };

struct Holder {
  enum class Kind : uint8_t {
    kClaim,
    kKeptVolume,  // a PersistentVolume without a claim
    kSnapshot,
    kDeletedSnapshot,  // an undo can still bring it back
    kStandby,
    kEndedStandby,  // the next one may use its rounds
    kBackup,
    kDamagedRecord,  // `name` is its path
    kRunningWork,
    kUnlistedFiles  // a directory in volumes/ without a PersistentVolume
  };
  Kind kind = Kind::kRunningWork;
  std::string ns = {}, name = {};
};

struct Subvolume {
  PoolArea area = PoolArea::kVolumes;
  std::string volume;
  std::string id;  // of the snapshot or round; "" in the other areas
  std::string path;
  // The extents that it refers to, and those that only its deletion would free.
  int64_t bytes = 0, own_bytes = 0;
  std::vector<Holder> holders = {};  // empty: it is about to be deleted
};
using Catalog = std::vector<Subvolume>;

// These block. A folder that doesn't exist is empty.
Result<std::set<std::string>> subdirectories_of(const std::string& folder);
// Returns the subvolumes of the area in the order of their paths, without sizes and holders.
Result<Catalog> list_subvolumes(const pool::PoolLayout& pool, PoolArea area);

// Returns the holder as a person would look for it, such as "pvc/data in shop".
std::string describe(const Holder& holder);

}  // namespace kubus::kubelet
