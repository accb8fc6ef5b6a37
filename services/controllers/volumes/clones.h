// Finds the snapshot that a claim's dataSource stands for, and holds it until the node has cloned
// it. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "services/common/kinds/storage/storage.h"
#include "services/controllers/volumes/writes.h"

namespace kubus::controllers::volumes {

struct CloneSources {
  const storage::Objects& local_snapshots;
  const storage::Objects& volume_snapshots;
};

struct Origin {
  Plan plan;                          // what comes first, if `files` is empty
  std::string node = "", files = "";  // `files`: the value of storage::kClonedFrom
};

// For a clone without a volume. `now`: Unix seconds.
Origin find_origin(const Object& claim, const CloneSources& sources, int64_t now);
// For a bound claim with a snapshots::DataSource.
Plan plan_bound_clone(const Object& claim, const Object& volume, const CloneSources& sources,
                      int64_t now);

// ---- shared with the controller of VolumeSnapshots ----
Object find_object(const storage::Objects& objects, std::string_view ns, std::string_view name);
// Return the name and the creation of the LocalSnapshot that is taken for `user`.
std::string snapshot_name_of(const Object& user);
Write new_snapshot_of(const Object& user, boost::json::object spec);
// Returns ownerReferences.
boost::json::array owned_by(const Object& owner);
// Returns a text such as "2Gi".
std::string binary_quantity(int64_t bytes);

}  // namespace kubus::controllers::volumes
