// A verb's connection to its cluster, and how long it waits.
#pragma once

#include "agents/machine/session/session.h"
#include "cli/command/verb.h"

namespace kubus::cli {

// Connects to the gateway of a remote cluster, to this machine's cluster as its administrator or,
// with --file, to a replay of that file. kNotFound: there is no cluster; kUnavailable: it isn't
// running; kBadRequest: the file is invalid.
Result<std::unique_ptr<Session>> open_session(const Invocation& call);

// What the arguments of one command have needed from its cluster.
struct ClusterKinds {
  std::unique_ptr<schema::Registry> kinds;  // null: not read yet
  std::unique_ptr<Session> session;         // that has read them; open_session() takes it
};

// Returns the kinds of the cluster; only the built-in ones if it can't be reached. Connects at the
// first call.
const schema::Registry& cluster_kinds(const Invocation& call);
// The same if only the cluster can tell what `word` names, as in "widgets"; else call.kinds.
const schema::Registry& kinds_for(const Invocation& call, std::string_view word);

// For the forms of a verb that need this machine, such as "image import". They ignore KUBECONFIG,
// and return kBadRequest for --kubeconfig and --context.
Status check_on_machine(const Invocation& call);
Result<std::unique_ptr<Session>> open_machine_session(const Invocation& call);

// --timeout: "30s", "5m"; "0": none. kBadRequest: it is no duration.
void add_timeout_option(Options* options, const char* fallback);
Result<std::optional<bus::Duration>> timeout_of(const Invocation& call);

}  // namespace kubus::cli
