// One round of a Release that hasn't ended: reads it and its staged manifests, and runs the steps
// that needn't wait. Blocking.
#pragma once

#include <vector>

#include "services/history/inquiry/source.h"
#include "services/history/releasing/state.h"

namespace kubus::controllers::release {

struct RoundPorts {
  inquiry::Source& cluster;  // with the controllers' rights
  bus::Log& log;
  std::vector<Object> releases;  // of the namespace
  int64_t leading_since = 0;     // Unix seconds
};

// Returns the phase that it has now. After an error, call it again.
Result<releasing::Phase> run_round(const RoundPorts& ports, const ObjectKey& key);

}  // namespace kubus::controllers::release
