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

// Makes the state, of a single store or of a member, the only member of a replicated store. The
// revisions of a member jump; `now_ns` is the present time.
Status found_member(const std::string& directory, uint64_t map_bytes, const std::string& name,
                    int64_t now_ns);

}  // namespace kubus::store
