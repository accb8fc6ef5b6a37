// Changes a row of the table in ways that must not matter to its answer. Pure.
#pragma once

#include "tests/incidents/text.h"

namespace kubus::incidents {

// What one trial stages.
struct Setup {
  json::object common, incident;
  uint64_t seed = 0;             // of the harmless changes; 0: there are none
  Rewrites output = {};          // of each error that a program prints
  std::string description = {};  // of the variation, for the report of a failure
  uint64_t noise = 0;            // the seed of the background errors; 0: there are none
};

// Returns the variation that `setup.seed` selects. `choices` is the content of variations.yaml.
Setup varied(Setup setup, const json::object& choices);

}  // namespace kubus::incidents
