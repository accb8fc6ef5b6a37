// Kubernetes' VolumeSnapshots and data sources, for claims in a pool. Pure.
//
// A LocalSnapshot of the same namespace has the files of a VolumeSnapshot. Under the policy Delete,
// the VolumeSnapshot owns it, so the garbage collector deletes it and an undo brings it back.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::snapshots {

inline constexpr std::string_view kApiGroup = "snapshot.storage.k8s.io";
inline constexpr std::string_view kVolumeSnapshots = "volumesnapshots",
                                  kContents = "volumesnapshotcontents",
                                  kClasses = "volumesnapshotclasses";
// Of a VolumeSnapshot that was taken: "OWN-NAME/LOCALSNAPSHOT". It is never taken again, but a copy
// with another name is.
inline constexpr std::string_view kTakenAs = "kubus.io/local-snapshot";

// Returns the name of a VolumeSnapshot's LocalSnapshot, or "".
std::string taken_as(const Object& volume_snapshot);
bool is_content(const schema::KindInfo& kind);

// The spec of a VolumeSnapshotContent. Either of its handles is "NAMESPACE/LOCALSNAPSHOT".
struct Content {
  explicit Content(const boost::json::value& content);
  explicit Content(const Object& content);

  std::string ns, name, uid;  // of its VolumeSnapshot
  std::string local;          // "": the handle names no LocalSnapshot in `ns`
  bool is_own = false;        // its driver is kubus.io/local
  bool is_dynamic = false;    // a controller has created it for its VolumeSnapshot
  bool deletes = false;       // its policy is Delete
};

struct DataSource {
  enum class Kind : uint8_t { kClaim, kVolumeSnapshot, kLocalSnapshot };
  Kind kind;
  std::string name;
};
// Returns nullopt also for other kinds, which belong to volume populators.
std::optional<DataSource> data_source_of(const Object& claim);
// Whether the claim's source decides its node. It then waits for no Pod.
bool is_clone(const Object& claim, const Object& storage_class);

}  // namespace kubus::snapshots
