// What the provisioners of Kubus have in common. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::storage {

// Directories in an export of an NFS server; kubus-cloud creates and deletes them.
inline constexpr std::string_view kNfsProvisioner = "kubus.io/nfs";
// Annotation of a claim: the provisioner that it waits for.
inline constexpr std::string_view kClaimProvisioner = "volume.kubernetes.io/storage-provisioner";
// Label and finalizer of the volumes that kubus-cloud created.
inline constexpr std::string_view kCloudVolume = "kubus.io/cloud-volume";

// Why the provisioner can't create a volume for the claim; "" : it can.
std::string refusal_of(const Object& claim, const std::string& provisioner, bool is_clone = false);
std::string new_volume_name(const Object& claim);
// A volume that is reserved for the claim and has no source yet. `finalizer` stands for its data.
boost::json::object volume_for(const Object& claim, const Object& storage_class,
                               std::string_view finalizer);
// Returns a local volume as it must be created again to be on that node, still bound to its claim.
// A volume of a pool gets a path in that node's pool; see check_pool_room().
// `adopt`: also one of the type `local` becomes a directory of kubus.io/local there, and so does
// one of a pool if the node has none.
boost::json::object moved_volume(const Object& volume, const Object& node, bool adopt = false);

}  // namespace kubus::storage
