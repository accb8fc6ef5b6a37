#include "agents/machine/join/joining.h"

#include <boost/json.hpp>
#include <charconv>
#include <cstdio>
#include <filesystem>

#include "agents/machine/setup/private_network.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/passwords.h"
#include "bus/nats/server_config.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/pki.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

constexpr const char* kPath = "/apis/kubus.io/v1/nodecredentials";
constexpr int kSecretDirectory = 0700;

struct Access {
  std::string password, certificate;
  pki::KeyPair request;
  json::array bus;
  json::value tickets = {};  // by actor; null in a small cluster
};

json::object credential(const ClusterConfig& config, const std::string& hash,
                        const Access& access) {
  json::object annotations{{token::kReleaseAnnotation, version()},
                           {token::kMayMoveAnnotation, "true"},
                           {bus::kKeysAnnotation, bus::keys_of(config.node, access.password)},
                           {pod_network::kWireguardSupportAnnotation, wireguard_support(config)}};
  if (uses_wireguard(config)) annotations[pod_network::kPodNetworkAnnotation] = config.network;
  if (config.behind_nat) annotations[pod_network::kBehindNatAnnotation] = "true";
  return {{"apiVersion", "kubus.io/v1"},
          {"kind", "NodeCredential"},
          {"metadata", {{"name", config.node}, {"annotations", std::move(annotations)}}},
          {"spec",
           {{"address", config.address},
            {"passwordHash", hash},
            {"request", access.request.certificate_pem},
            {"ingress", config.ingress}}}};
}

Error explain(const Error& error, const ClusterConfig& config) {
  if (error.code != Code::kConflict && error.code != Code::kAlreadyExists) return error;
  return Error(Code::kConflict, "a machine named " + config.node +
                                    " has joined already. If it is this one, `kubus up` starts it; "
                                    "else choose another name with --node, or run `kubus node "
                                    "remove " +
                                    config.node + "` on a machine of the control plane");
}

// Chooses the address at random: the store refuses one that another node has.
Result<FirstAnswer> create_behind_nat(const JoinRequest& request, const std::string& hash,
                                      const Access& access, ClusterConfig* config) {
  constexpr int kTries = 10;
  constexpr unsigned kNetworks = 256, kHosts = 254;
  ClusterConfig next = *config;
  next.behind_nat = true;
  // Clients couldn't reach its address.
  next.ingress = false;
  next.node_labels.emplace_back("node.kubernetes.io/exclude-from-external-load-balancers=true");
  for (int tries = 1;; ++tries) {
    unsigned random = parse_integer<unsigned>(random_password().substr(0, 8), 16).value_or(0);
    unsigned offset = random % kNetworks * kNetworks + 1 + random / kNetworks % kHosts;
    next.address = ip::text_of(pod_network::tunnel_range().first + offset);
    auto answer = request_first(request.server, request.ca_hash, request.token, kPath,
                                credential(next, hash, access));
    if (answer) *config = next;
    if (answer || tries == kTries ||
        !has_phrase(answer.error().message, pod_network::kAddressOfNode))
      return answer;
  }
}

Result<FirstAnswer> create_credential(const JoinRequest& request, const std::string& hash,
                                      const Access& access, ClusterConfig* config) {
  auto behind_nat = is_behind_nat(request, *config);
  if (!behind_nat) return behind_nat.error();
  if (*behind_nat) {
    auto answer = create_behind_nat(request, hash, access, config);
    if (answer || request.behind_nat || uses_wireguard(*config) ||
        !answer.error().message.ends_with(pod_network::kUsesNoWireguard))
      return answer;
    std::printf(
        "  note       the cluster sees this machine at another address. Behind NAT, its Pods and\n"
        "             logs are out of reach unless the cluster has `--network wireguard`\n");
  }
  return request_first(request.server, request.ca_hash, request.token, kPath,
                       credential(*config, hash, access));
}

Status take_facts(const json::object& status, ClusterConfig* config, Access* access) {
  json::object facts = object_in(status, "cluster");
  access->certificate = string_in(status, "certificate");
  const json::value* bus = facts.if_contains("bus");
  if (access->certificate.empty() || !bus || !bus->is_array() || bus->get_array().empty()) {
    return Error(Code::kInternal,
                 "the cluster sent no certificate or no address of its bus; create a token with "
                 "`kubus token create` there");
  }
  access->bus = bus->get_array();
  config->name = string_in(facts, "name");
  config->pod_cidr = string_in(facts, "podCIDR");
  config->service_cidr = string_in(facts, "serviceCIDR");
  std::string first(access->bus[0].as_string());
  size_t colon = first.rfind(':');
  std::from_chars(first.data() + colon + 1, first.data() + first.size(), config->bus_port);
  return {};
}

// Moves the files of a former member to DIR/former-N: its store may have changes that were lost in
// a recovery. Removes a node's list of machines.
Status leave_control_plane(const Layout& layout) {
  std::error_code code;
  if (!is_replicated(layout)) {
    std::filesystem::remove_all(PlaneFiles(layout).dir, code);
    return {};
  }
  std::string aside;
  for (int n = 1; aside.empty() || exists(aside); ++n)
    aside = layout.dir + "/former-" + std::to_string(n) + "/";
  if (Status s = make_directories(aside, kSecretDirectory); !s) return s;
  std::printf("  note       the former member's data and keys are now in %s\n", aside.c_str());
  for (const char* name : {"store", "pki", "credentials", "bus", "queues", "kubeconfig",
                           "backups.json", "control-plane"}) {
    std::string from = layout.dir + "/" + name;
    if (exists(from)) std::filesystem::rename(from, aside + name, code);
    if (code) return Error(Code::kInternal, "cannot move " + from + ": " + code.message());
  }
  return {};
}

Status write_access(const Layout& layout, const ClusterConfig& config, const Access& access,
                    const std::string& ca_pem) {
  for (const std::string& dir : {layout.dir + "/pki", layout.dir + "/credentials"}) {
    if (Status s = make_directories(dir, kSecretDirectory); !s) return s;
  }
  if (Status s = write_file(layout.pki("ca.crt"), ca_pem); !s) return s;
  if (Status s = write_file(layout.pki("node.key"), access.request.key_pem, kSecretMode); !s)
    return s;
  if (Status s = write_file(layout.pki("node.crt"), access.certificate); !s) return s;
  for (const bus::BusUser& user : bus::node_users(config.node, config.ingress)) {
    json::object o{{"cluster", config.name},      {"actor", user.actor},
                   {"servers", access.bus},       {"user", user.actor},
                   {"password", access.password}, {"ca", layout.pki("ca.crt")}};
    if (std::string ticket = string_in(access.tickets, user.actor); !ticket.empty())
      o["ticket"] = ticket;
    Status s = write_file(layout.credentials(user.actor), json::serialize(o) + "\n", kSecretMode);
    if (!s) return s;
  }
  return {};
}

}  // namespace

Result<bool> is_behind_nat(const JoinRequest& request, const ClusterConfig& config) {
  auto answer = request_first(request.server, request.ca_hash, request.token,
                              pod_network::kClientAddressPath, {});
  if (answer) {
    return request.behind_nat.value_or(string_in(answer->object, "address") !=
                                       address_towards(request.server.host));
  }
  Code code = answer.error().code;
  if (code == Code::kUnavailable || code == Code::kUnauthorized) return answer.error();
  if (!uses_wireguard(config) && request.behind_nat != true) return false;
  return Error(Code::kConflict, "the control plane's programs are too old for WireGuard");
}

Status join_cluster(const JoinRequest& request, const Layout& layout, ClusterConfig* config) {
  Access access{.password = random_password()};
  auto hash = bcrypt_hash(access.password);
  if (!hash) return hash.error();
  auto signing = pki::make_request("system:node:" + config->node);
  if (!signing) return signing.error();
  access.request = *std::move(signing);
  auto answer = create_credential(request, *hash, access, config);
  if (!answer) return explain(answer.error(), *config);
  if (Status s = take_facts(object_in(answer->object, "status"), config, &access); !s) return s;
  const json::object& annotations = object_in(object_in(answer->object, "metadata"), "annotations");
  boost::system::error_code none;
  access.tickets = json::parse(text_in(annotations, bus::kTicketsAnnotation), none);
  set_wireguard(
      text_in(annotations, pod_network::kPodNetworkAnnotation) == pod_network::kWireguardNetwork,
      config);
  // Clients with several servers notice a dead connection within seconds. A change of the address
  // leaves one.
  if (config->behind_nat && access.bus.size() == 1)
    access.bus.push_back(json::value(access.bus[0]));
  config->server = request.server.str();
  config->api_port = request.server.port;
  if (Status s = leave_control_plane(layout); !s) return s;
  return write_access(layout, *config, access, answer->ca_pem);
}

}  // namespace kubus::machine
