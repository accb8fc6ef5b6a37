// Finds the file systems that have the node's volumes. The edge of Gauges::volume_disks().
#pragma once

#include <string>

#include "agents/kubelet/node/gauges.h"

namespace kubus::kubelet {

// Covers the directories in `state_dir`/volumes, and the `local` volumes that Pods use. Blocks.
VolumeDisks survey_volume_disks(const std::string& state_dir);

}  // namespace kubus::kubelet
