// Short CustomResourceDefinitions of snapshot.storage.k8s.io/v1, for clusters that lack them. Pure.
#pragma once

#include <string_view>

#include "services/controllers/volumes/writes.h"

namespace kubus::controllers::volumesnapshots {

// Returns the creation of the definition of snapshots::kVolumeSnapshots, kContents or kClasses.
volumes::Plan plan_definition(std::string_view resource);

}  // namespace kubus::controllers::volumesnapshots
