// Invents the life of a cluster: commands, faults and their repairs.
#pragma once

#include <cstdint>

#include "tests/sim/alerts/record.h"

namespace kubus::sim::alerts {

// Plays the seed's story into `record`. Throws if the story can't go on.
void play(uint64_t seed, Record* record);

}  // namespace kubus::sim::alerts
