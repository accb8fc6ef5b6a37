// The steps that the CLI's own verbs leave to the machine agent. All of them block. Those for
// statistics, webhooks and the releases of nodes also work in a remote session.
#pragma once

#include "agents/machine/session/session.h"
#include "services/common/host/image/image.h"
#include "services/common/kinds/usage/stats.h"
#include "services/history/explanation/explanation.h"

namespace kubus::machine::commands {

// Requests the statistics of these instances of a component and returns them by instance, without
// those that haven't answered within `timeout`. kTimeout: the user interrupted. kForbidden: a
// gateway refused `scope` (see usage::StatsRequest).
Result<usage::Stats> request_stats(Session& session, const std::string& component,
                                   const std::vector<std::string>& instances,
                                   std::chrono::seconds timeout, const std::string& scope = "");

struct DoctorReport {
  std::string text;  // up to ten problems of each check, with their remedies
  size_t problems = 0;
};

// Checks objects only if the control plane runs on this machine.
DoctorReport examine(const Layout& layout, const ClusterConfig& config);

struct FailingWebhook {
  std::string what, remedy;
  std::optional<explanation::Explanation> service;  // set if its Service has a problem or is gone
};

// Checks all webhooks, or those of one configuration. Leaves out those that only lacked endpoints
// and have some again. nullopt: there are no webhooks, or the user may not know.
std::optional<std::vector<FailingWebhook>> failing_webhooks(Session& session,
                                                            const explanation::Options& options,
                                                            const ObjectKey* configuration);

struct ApiEndpoint {
  std::string cluster, server, authority_pem;
  std::vector<std::string> other_servers;
};

// Returns an address that other machines can reach, if the cluster has one.
Result<ApiEndpoint> local_endpoint(const Layout& layout, const std::string& cluster);

struct ProgramUser {
  std::string name, password;
  std::vector<std::string> may;
  bool local = false;  // connects only from this machine
};

// Returns the content of a program's credentials file. Unless the program is local, opens the bus
// to other machines, which updates `config`.
Result<boost::json::object> program_credentials(Session& session, const ProgramUser& user,
                                                ClusterConfig* config);
// Waits for this machine's servers: the plain one, and the one with TLS if the file names any.
// Returns whether the store answers the user on them.
bool await_logins(const Layout& layout, const ClusterConfig& config,
                  const boost::json::object& credentials);

// Returns the nodes that have an Image, sorted.
std::vector<std::string> nodes_with(const Object& image);
// Whether the copy beside the CA has all these Revocations.
bool has_saved_revocations(const Layout& layout, const std::vector<Object>& stored);
// Imports an archive into this machine's containerd, and returns its images.
Result<std::vector<agents::NamedImage>> import_on_node(const Layout& layout,
                                                       const std::string& file);

// Whether the control plane is replicated.
bool has_members(const Layout& layout);
// kBadRequest: `name` is this machine's member, which would stop in the middle of its removal.
Status check_can_leave(const Layout& layout, const std::string& name);
// Removes the machine's member, and returns whether it had one.
Result<bool> leave_control_plane(Session& session, const std::string& name);

using OnRelease =
    std::function<void(const std::string& name, bool is_node, std::string_view release)>;
// Reports this machine, the members and the nodes, each as soon as it is known. Names can repeat.
Status machine_releases(const Layout& layout, const OnRelease& report);
// Reports only the nodes.
Status node_releases(Session& session, const OnRelease& report);

}  // namespace kubus::machine::commands
