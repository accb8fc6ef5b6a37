// Gives a simulated kubelet the real btrfs.
#pragma once

#include <map>
#include <string>

#include "tests/sim/cluster/cluster.h"

namespace kubus::sim::pools {

// The name of the last round that has arrived, by the volume.
using LastRounds = std::map<std::string, std::string>;

// Lets the kubelet mount and use the pool in its state directory. Its rounds come from `peer`, by
// `btrfs send` and `btrfs receive`. Containers aren't frozen, and no volume moves by rsync.
void use_real_pool(const Machine& peer, bus::Ports ports, LastRounds* last_rounds,
                   kubelet::KubeletOptions* options);

}  // namespace kubus::sim::pools
