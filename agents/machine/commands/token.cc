#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <filesystem>

#include "agents/machine/commands/cluster/other_machines.h"
#include "agents/machine/commands/cluster/pod_network.h"
#include "agents/machine/commands/cluster/pod_ranges.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/join/plane_token.h"
#include "agents/machine/members/changes.h"
#include "agents/machine/setup/places.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/rotations.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/object_meta.h"
#include "schemas/lib/token/join.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/ca_hash.h"
#include "services/common/kinds/guests/guests.h"

namespace kubus::machine::commands {
namespace verb_token {
namespace {

namespace json = boost::json;

const schema::KindInfo& secrets() {
  return schema::builtin_kind("", "secrets");
}

Status accept_members(Session& session, ClusterConfig* config, const std::string& api_address) {
  if (config->nodes_port == 0) {
    Claims claims;
    if (Status s = accept_machines(kUsualNodesPort, config, &claims); !s) return s;
  }
  if (config->stream && !is_replicated(session.layout())) {
    std::fputs(
        "Warning: the event stream moves to the bus server with TLS. Its consumers must connect to "
        "`tlsServers`; create users whose credentials lack them again\n",
        stderr);
  }
  return replicate(session, *config, api_address);
}

// What a machine needs to know about the cluster.
std::string facts_of(const ClusterConfig& c, const MachineList& plane) {
  std::vector<std::string> servers = tls_servers(c, plane);
  return json::serialize(json::object{{"name", c.name},
                                      {"bus", json::array(servers.begin(), servers.end())},
                                      {"podCIDR", c.pod_cidr},
                                      {"serviceCIDR", c.service_cidr}});
}

// The `up` that created the cluster may have ended before it did this.
Status record_wireguard(Session& session, const ClusterConfig& config) {
  if (!uses_wireguard(config)) return {};
  auto cluster = get_cluster_namespace(session);
  if (!cluster) return cluster.error();
  return cluster->annotation(pod_network::kPodNetworkAnnotation) ? Status()
                                                                 : record_network(session, true);
}

// On a single machine nothing has to tie a Pod to its host paths. A claim does that by itself.
void warn_of_host_paths(Session& session) {
  auto nodes = session.list_all(schema::builtin_kind("", "nodes"), "", "", "");
  if (!nodes || nodes->items.size() != 1) return;
  auto pods = session.list_all(schema::builtin_kind("", "pods"), "", "", "");
  for (const Object& pod : pods ? pods->items : std::vector<Object>()) {
    const json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
    const auto* owner = controller_reference(pod);
    auto is_host_path = [](const json::value& volume) {
      return !value_in(volume, "hostPath").is_null();
    };
    if (owner == nullptr || text_of(owner->kind()) == "DaemonSet" ||
        std::ranges::none_of(array_in(spec, "volumes"), is_host_path) ||
        !value_in(value_in(spec, "nodeSelector"), "kubernetes.io/hostname").is_null())
      continue;
    std::fprintf(
        stderr,
        "Warning: Pod %s has files in a hostPath of this machine, and its successor may start on "
        "another one. Give its template the nodeSelector kubernetes.io/hostname: %s\n",
        printable(std::string(pod.ns()) + "/" + std::string(pod.name())).c_str(),
        std::string(nodes->items[0].name()).c_str());
  }
}

Status create(const Command& call) {
  bool for_plane = call.options.flag("control-plane");
  const std::string& api_address = call.options.text("api-address");
  if (!for_plane && !api_address.empty())
    return Error(Code::kBadRequest, "--api-address needs --control-plane");
  auto session = open_session(call);
  if (!session) return session.error();
  auto made = new_join_token(**session, call.options.text("ttl"));
  if (!made) return made.error();
  token::JoinToken& token = *made;
  auto config = read_config((*session)->layout());
  if (!config) return config.error();
  auto ca = read_file((*session)->layout().pki("ca.crt"));
  if (!ca) return ca.error();
  if (Status s = record_wireguard(**session, *config); !s) return s;
  warn_of_host_paths(**session);
  // The gateway's chain ends in the old CA until that is dropped.
  auto rotation = read_rotation((*session)->layout(), kAuthority);
  if (!rotation) return rotation.error();
  if (rotation->needs_cross_certificate()) *ca = rotation->old_public;
  std::error_code ignored;
  std::filesystem::remove(programs_only_file((*session)->layout()), ignored);
  if (Status s = for_plane ? accept_members(**session, &*config, api_address) : Status(); !s)
    return s;
  if (Status s = accept_others(**session, &*config); !s) return s;
  auto machines = read_machine_list((*session)->layout());
  if (!machines) return machines.error();
  token.nodes = call.options.number("nodes");
  token.cluster = facts_of(*config, *machines);
  json::object secret = token::secret_of(token);
  auto key = for_plane ? add_shared_files(**session, &secret) : std::string();
  if (!key) return key.error();
  auto request = kit::create_request(secrets(), "kube-system", secret, {});
  if (!request) return request.error();
  if (auto answer = (*session)->call(*std::move(request)); !answer) return answer.error();
  std::printf("kubus join %s:%d --token %s --ca-hash %s%s%s\n", config->address.c_str(),
              config->api_port, token.text().c_str(), pki::ca_hash(*ca).c_str(),
              for_plane ? " --control-plane --key " : "", key->c_str());
  return {};
}

Status list(const Command& call) {
  auto session = open_session(call);
  if (!session) return session.error();
  auto page =
      (*session)->list_all(secrets(), "kube-system", "", "type=bootstrap.kubernetes.io/token");
  if (!page) return page.error();
  std::printf("%-8s %-22s %s\n", "ID", "EXPIRES", "NODES");
  for (const Object& secret : page->items) {
    auto token = token::read_join_token(secret);
    if (!token) continue;
    std::string nodes = token->nodes == 0 ? "any" : std::to_string(token->nodes);
    if (std::ranges::count(token->groups, guests::kTokenGroup) > 0) nodes = "1 (guest)";
    std::printf("%-8s %-22s %s%s\n", token->id.c_str(),
                token->expires == 0 ? "never" : codec::format_time(token->expires).c_str(),
                nodes.c_str(), is_plane_token(secret) ? " (control plane)" : "");
  }
  return {};
}

Status remove(const Command& call) {
  if (call.words.size() < 2) return Error(Code::kBadRequest, "usage: kubus token delete ID…");
  auto session = open_session(call);
  if (!session) return session.error();
  for (size_t i = 1; i < call.words.size(); ++i) {
    std::string id = call.words[i].substr(0, call.words[i].find('.'));
    auto answer = (*session)->call(kit::delete_request(
        {&secrets(), "kube-system", token::secret_name_of(id)}, std::nullopt, {}));
    if (!answer && answer.error().code == Code::kNotFound)
      return Error(Code::kNotFound, "there is no token " + id);
    if (!answer) return answer.error();
    std::printf("token %s deleted\n", id.c_str());
  }
  return {};
}

Status run(const Command& call) {
  std::string what = call.words.empty() ? "" : call.words[0];
  if (what == "create") return create(call);
  if (what == "list") return list(call);
  if (what == "delete") return remove(call);
  return Error(Code::kBadRequest, "usage: kubus token create, list or delete");
}

}  // namespace
}  // namespace verb_token

Status run_token(const Command& call) {
  return verb_token::run(call);
}

}  // namespace kubus::machine::commands
