// Chooses and makes the steps of one seed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace kubus::sim::pools {

struct Played {
  std::vector<std::string> lines;         // the steps and violations, with their times
  std::map<int, std::string> violations;  // the first of each property, by its number
  std::map<std::string, int> counts;      // of the steps, by their outcome
  std::string failure;                    // why the seed couldn't be played to its end
};

// `traces`: prints each line at once, and also the kubelets' warnings and the use of the pools.
Played play(uint64_t seed, int steps, bool traces);

}  // namespace kubus::sim::pools
