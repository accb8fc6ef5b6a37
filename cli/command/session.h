// A verb's connection to its cluster, and how long it waits.
#pragma once

#include "agents/machine/session/session.h"
#include "cli/command/verb.h"

namespace kubus::cli {

// Connects to the gateway of a remote cluster, to this machine's cluster as its administrator or,
// with --file, to a replay of that file. kNotFound: there is no cluster; kUnavailable: it isn't
// running; kBadRequest: the file is invalid.
Result<std::unique_ptr<Session>> open_session(const Invocation& call);

// For the forms of a verb that need this machine, such as "image import". They ignore KUBECONFIG,
// and return kBadRequest for --kubeconfig and --context.
Status check_on_machine(const Invocation& call);
Result<std::unique_ptr<Session>> open_machine_session(const Invocation& call);

// --timeout: "30s", "5m"; "0": none. kBadRequest: it is no duration.
void add_timeout_option(Options* options, const char* fallback);
Result<std::optional<bus::Duration>> timeout_of(const Invocation& call);

}  // namespace kubus::cli
