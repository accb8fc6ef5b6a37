// The store as a member of a replicated one, on files and threads.
#pragma once

#include <string>

#include "bus/host/program.h"
#include "services/store/program/options.h"

namespace kubus::store {

bool is_replicated(const std::string& directory);

// Serves until SIGTERM. kConflict: the directory has the state of a single store.
Status run_member(const bus::HostOptions& host, const ProgramOptions& options,
                  const std::string& name);

// Returns the time in unix nanoseconds, for work that runs without a host and its clock.
int64_t offline_time_ns();

// Makes the state, of a single store or of a member, the only member of a replicated store. The
// revisions of a member jump.
Status found_member(const std::string& directory, uint64_t map_bytes, const std::string& name);

}  // namespace kubus::store
