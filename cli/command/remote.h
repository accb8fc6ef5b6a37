// Chooses a verb's cluster: this machine's, or one from a kubeconfig. docs/reference/remote.md has
// the rules.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cli/command/session.h"
#include "services/common/net/remote/kubeconfig.h"

namespace kubus::cli {

// A cluster that is reached through its gateway.
struct Remote {
  remote::Context context;
  bool given = false;  // by an option, not by the environment
  // Why the connection has ended for good. It interrupts the verb and replaces its result.
  Status failure;
};

// Declares --kubeconfig, --context and --server if the verb works from anywhere. A verb may have
// declared a --kubeconfig or --server of its own, which then doesn't choose the cluster.
void add_cluster_options(const Verb& verb, Options* options);

// Returns kBadRequest if a verb about the machine is given one of these options.
Status check_cluster_options(const Verb& verb, const std::vector<std::string>& arguments);

// Returns the file of --kubeconfig, else the existing ones of KUBECONFIG or ~/.kube/config.
std::vector<std::string> kubeconfigs_of(const OptionValues& options);

// Runs the verb with the cluster that its options and the environment choose, and with the
// context's namespace as if -n were given. `options` are the parsed `arguments`.
Status run_on_cluster(const Verb& verb, std::vector<std::string> arguments,
                      const OptionValues& options, int* exit_code);

// Dials the context's server and its other machines, with the present credentials of its user. If a
// gateway refuses those that a plugin gave earlier, runs the plugin again. Calls `done` once, after
// this has returned, with the target that has answered. Destroying the result cancels it.
using ClusterDialed = std::function<void(Result<std::shared_ptr<http::WebSocket>>,
                                         const http::WebSocketTarget& target)>;
std::shared_ptr<void> dial_cluster(boost::asio::io_context& loop, bus::Clock& clock,
                                   const remote::Context& context, ClusterDialed done);

// Connects to the gateway as the context's user. `cluster` must outlive the session.
Result<std::unique_ptr<Session>> open_remote_session(Remote* cluster);

}  // namespace kubus::cli
