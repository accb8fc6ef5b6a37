#include "agents/machine/commands/cluster/pod_network.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "agents/machine/commands/cluster/pod_ranges.h"
#include "agents/machine/commands/cluster/readiness.h"
#include "agents/machine/join/plane_token.h"
#include "agents/machine/session/waiting.h"
#include "agents/machine/setup/private_network.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/phrases.h"
#include "services/common/host/node/pod_network/wireguard.h"

namespace kubus::machine::commands {
namespace {

Status write_network(Session& session, const Object& cluster, const char* value, bool dry_run) {
  boost::json::object annotations{{pod_network::kPodNetworkAnnotation, value}};
  boost::json::object patch{{"metadata", {{"annotations", annotations}}}};
  wire::RequestT request =
      kit::merge_patch_request(cluster.key(), boost::json::serialize(patch), {});
  request.dry_run = dry_run;
  auto answer = session.call(std::move(request));
  if (answer) return {};
  Error error = answer.error();
  constexpr std::string_view kPrefix = phrase::kIsForbidden;
  if (size_t at = error.message.find(kPrefix); at != std::string::npos)
    error.message.erase(0, at + kPrefix.size());
  return error;
}

// A joining member learns from its token whether to check for NAT. Tokens stay if the store would
// refuse the switch.
Status end_plain_tokens(Session& session) {
  auto cluster = get_cluster_namespace(session);
  if (!cluster) return cluster.error();
  Status allowed = write_network(session, *cluster, pod_network::kWireguardNetwork, true);
  return allowed ? delete_plane_tokens(session) : allowed;
}

struct Unswitched {
  std::vector<std::string> ready, away;
};

// A machine publishes its key when it has stopped sending and accepting plain packets.
Result<Unswitched> unswitched_nodes(Session& session, const ClusterConfig& config, bool wireguard) {
  auto nodes = session.list_all(schema::builtin_kind("", "nodes"), "", "", "");
  if (!nodes) return nodes.error();
  auto joined = session.list_all(schema::builtin_kind("kubus.io", "nodecredentials"), "", "", "");
  if (!joined) return joined.error();
  std::set<std::string_view> machines{config.node};
  for (const Object& credential : joined->items) machines.insert(credential.name());
  Unswitched out;
  for (const Object& node : nodes->items) {
    bool real =
        machines.contains(node.name()) || node.annotation(pod_network::kWireguardSupportAnnotation);
    if (real && node.annotation(pod_network::kWireguardKeyAnnotation).has_value() != wireguard)
      (is_ready_node(node) ? out.ready : out.away).emplace_back(node.name());
  }
  return out;
}

}  // namespace

Result<std::optional<std::string>> take_network_switch(const ClusterConfig& present,
                                                       ClusterConfig* requested) {
  if (uses_wireguard(present) == uses_wireguard(*requested)) return std::optional<std::string>();
  if (present.joined()) {
    return Error(Code::kBadRequest,
                 fmt::format("all machines switch to and from WireGuard together: run `kubus up "
                             "--network {}` on a machine of the control plane",
                             requested->network));
  }
  if (std::string lack = uses_wireguard(present) ? "" : wireguard_lack(present); !lack.empty())
    return Error(Code::kUnavailable, "this machine can't use WireGuard: " + lack);
  return std::optional(std::exchange(requested->network, present.network));
}

Status record_network(Session& session, bool wireguard) {
  const char* value = wireguard ? pod_network::kWireguardNetwork : pod_network::kPlainNetwork;
  auto cluster = get_cluster_namespace(session);
  if (!cluster) return cluster.error();
  if (cluster->annotation(pod_network::kPodNetworkAnnotation) == value) return {};
  // A store of an earlier release accepts any text, and ignores it.
  if (write_network(session, *cluster, "?", true))
    return Error(Code::kConflict, "the control plane runs earlier programs; run `kubus upgrade`");
  return write_network(session, *cluster, value, false);
}

Status switch_network(const Layout& layout, const std::string& network, int seconds) {
  constexpr std::chrono::milliseconds kCheckEvery{250};
  const bool wireguard = network == pod_network::kWireguardNetwork;
  auto session = Session::open(layout);
  if (!session) return session.error();
  auto config = read_config(layout);
  if (!config) return config.error();
  if (!wireguard && uses_wireguard(*config)) {
    config->plain_network = network;
    if (Status s = write_config(layout, *config); !s) return s;
  }
  if (Status s = wireguard && !uses_wireguard(*config) ? end_plain_tokens(**session) : Status(); !s)
    return s;
  if (Status s = record_network(**session, wireguard); !s || seconds == 0) return s;
  Deadline deadline(**session, std::chrono::seconds(seconds));
  auto left = unswitched_nodes(**session, *config, wireguard);
  while (left && !left->ready.empty()) {
    if (!machine::pause(**session, kCheckEvery, deadline)) {
      return Error(Code::kTimeout,
                   fmt::format("these machines haven't switched yet, and their Pods are cut off "
                               "until they do: {}; see logs/network.log there",
                               fmt::join(left->ready, ", ")));
    }
    left = unswitched_nodes(**session, *config, wireguard);
  }
  if (!left) return left.error();
  fmt::print("  network    {} on all Ready nodes\n", wireguard ? "WireGuard" : "not encrypted");
  if (!left->away.empty()) {
    fmt::print("  note       these switch when they return, and are cut off until then: {}\n",
               fmt::join(left->away, ", "));
  }
  return {};
}

}  // namespace kubus::machine::commands
