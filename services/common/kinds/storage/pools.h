// Volumes of kubus.io/local that are btrfs subvolumes in their node's pool. Pure.
//
// host/node/pool/pool_layout.h names the paths in a pool.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::storage {

// The built-in StorageClass, and the parameter that is "true" in each class of such volumes.
inline constexpr std::string_view kSnapshotClass = "snapshots", kSnapshotsParameter = "snapshots";
// Of a Node with a usable pool: its size.
inline constexpr std::string_view kPoolBytes = "kubus.io/pool-bytes";
// Of such a Node: whether the sizes of its volumes reserve shares. Without it, they do.
inline constexpr std::string_view kPoolSizes = "kubus.io/pool-sizes", kSizesAreLimits = "limits",
                                  kSizesAreReserved = "reserved";
// As the container in a question for a node's kept::kUsage: it returns `subvolumes`.
inline constexpr const char* kAskCatalog = "pool-catalog";
// Of a volume that starts with the files of a snapshot on its node: "ID/NAME".
inline constexpr std::string_view kClonedFrom = "kubus.io/cloned-from";

// The quota of a volume, as a multiple of its capacity. Quotas count extents, and an extent stays
// until all of it is overwritten.
inline constexpr int64_t kQuotaFactor = 2;
// The share of the pool that a volume reserves: its quota, and room for snapshots.
inline constexpr int64_t kShareFactor = 3;
// From this use on at the latest, a pool's oldest automatic snapshots are pruned.
inline constexpr int64_t kTightPercent = 80;

inline int64_t quota_of_size(int64_t bytes) {
  return std::min(bytes, INT64_MAX / kQuotaFactor) * kQuotaFactor;
}

bool has_snapshots(const Object& storage_class);
// Whether a spec.local.path has the form …/pool/volumes/NAME.
bool is_pool_path(std::string_view path);
// Whether kubus.io/local has provisioned the PersistentVolume in a pool. It may be empty.
bool is_pooled(const Object& volume);
// Returns the spec.local.path of such a volume on that Node.
std::string pool_path(const Object& node, std::string_view volume);

}  // namespace kubus::storage
