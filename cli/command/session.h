// A verb's connection to its cluster, and how long it waits.
#pragma once

#include "agents/machine/session/session.h"
#include "cli/command/verb.h"

namespace kubus::cli {

// Connects as the cluster's administrator or, with --file, to a replay of that file. kNotFound:
// there is no cluster; kUnavailable: it isn't running; kBadRequest: the file is invalid.
Result<std::unique_ptr<Session>> open_session(const Invocation& call);

// --timeout: "30s", "5m"; "0": none. kBadRequest: it is no duration.
void add_timeout_option(Options* options, const char* fallback);
Result<std::optional<bus::Duration>> timeout_of(const Invocation& call);

}  // namespace kubus::cli
