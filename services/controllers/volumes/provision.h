// The volumes of the provisioner kubus.io/local. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "services/common/kinds/storage/storage.h"

namespace kubus::controllers::volumes {

// Returns the Ready and schedulable node with the fewest volumes that the class and `has_room`
// allow; an empty Object if there is none.
Object choose_node(const Object& storage_class, const storage::Objects& nodes,
                   const storage::Objects& volumes,
                   const std::function<bool(const Object&)>& has_room);
// A volume on that node, reserved for the claim. The node's kubelet creates the directory when a
// Pod first uses it, and deletes it with the volume.
boost::json::object new_volume(const Object& claim, const Object& storage_class,
                               const Object& node);
// The built-in StorageClass of volumes in pools.
boost::json::object snapshot_class();

}  // namespace kubus::controllers::volumes
