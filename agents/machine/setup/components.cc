#include "agents/machine/setup/components.h"

#include <fmt/format.h>
#include <sched.h>
#include <signal.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "agents/machine/containerd/containerd.h"
#include "agents/machine/containerd/oci_runtimes.h"
#include "agents/machine/setup/bus_config.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/setup/queue_server.h"
#include "agents/machine/setup/usual_paths.h"
#include "agents/machine/state/authentication.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/known_nodes.h"
#include "agents/machine/state/known_users.h"
#include "agents/machine/state/needs.h"
#include "agents/machine/state/ranges.h"
#include "agents/machine/state/settings.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/state/user_backups.h"
#include "agents/machine/state/usual_ports.h"
#include "bus/nats/server_config.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/node/pod_network/dns_ports.h"
#include "services/common/host/node/pool/lease_ends.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/memory_limit.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/os/small_machine.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::machine {
namespace {

bool has_cloud_controller(const ClusterConfig& c, const Layout& layout) {
  if (c.cloud_provider != cloud_controller::kProvider || exists(bus_provider_mark(layout)))
    return false;
  auto users = read_known_users(layout);
  return !users || std::ranges::none_of(*users, [](const KnownUser& user) {
    return is_among(user.may, cloud_controller::kBusRight);
  });
}

// Everything else waits for these.
constexpr int kFirst = -5;
// Real nodes have processors of their own: simulated ones must not take those of people's commands.
constexpr int kSimulated = 10;
// Until a component that hangs is restarted. A gateway has no state to lose, and people wait for
// it.
constexpr int kHangSeconds = 120, kGatewayHangSeconds = 15;

std::string api_down_file(const Layout& layout) {
  return layout.run() + "/api-down";
}

// The server's heap is small and its garbage grows with each message: collecting less often saves a
// third of its CPU time under load. The users of thousands of simulated nodes make the heap large.
// Near the limit the collector takes half of all processors; one stalled client stays below it.
std::map<std::string, std::string> bus_environment(const ClusterConfig& c) {
  constexpr int kManyNodes = 3000;
  std::map<std::string, std::string> variables = small_server_variables(memory_limit());
  variables.try_emplace("GOGC", c.hollow >= kManyNodes ? "150" : "400");
  variables["GOMEMLIMIT"] = std::to_string(bus_memory_bytes(c));
  // The store needs one of two processors. Go would still wake a second thread for each message,
  // which costs a fifth of the server's time.
  cpu_set_t usable{};
  if (::sched_getaffinity(0, sizeof usable, &usable) == 0 && CPU_COUNT(&usable) == 2)
    variables["GOMAXPROCS"] = "1";
  return variables;
}

ChildSpec own(const std::string& name, const Layout& layout, const std::string& actor,
              std::vector<std::string> more) {
  ChildSpec spec{
      .name = name,
      .argv = {find_program("kubus-" + name), "--credentials", layout.credentials(actor)}};
  spec.argv.insert(spec.argv.end(), more.begin(), more.end());
  if (name != "gateway") spec.argv.emplace_back("--serve-metrics");
  // The store can be busy for long before its loop runs.
  if (name != "store") spec.hang_seconds = kHangSeconds;
  return spec;
}

// `up` has checked the files.
std::optional<ControlPlane> plane_of(const Layout& layout) {
  auto plane = read_control_plane(layout);
  return plane ? *plane : std::nullopt;
}

MachineList machines_of(const Layout& layout) {
  auto list = read_machine_list(layout);
  return list ? *list : MachineList();
}

std::string shared_api_address(const Layout& layout) {
  return plane_of(layout).value_or(ControlPlane()).api_address;
}

ChildSpec keeper(const std::string& name, const Layout& layout) {
  return {.name = name, .argv = {find_program("kubus"), "keep-" + name, "--state", layout.dir}};
}

// After an upgrade containerd inherits its proxies from the keeper of the machine.
ChildSpec keeper_with_proxies(const std::string& name, const Layout& layout) {
  ChildSpec spec = keeper(name, layout);
  spec.uses_proxies = true;
  return spec;
}

// A component of which one instance works at a time.
ChildSpec elected(const std::string& name, const Layout& layout, std::vector<std::string> more) {
  if (auto plane = plane_of(layout)) more.insert(more.end(), {"--member", plane->member});
  return own(name, layout, name, std::move(more));
}

ChildSpec acme_of(const ClusterConfig& c, const Layout& layout) {
  constexpr const char* kLetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory";
  ChildSpec spec = own("acme", layout, acme::kActor,
                       {"--state", layout.run(), "--email=" + c.acme_email, "--directory",
                        c.acme_directory.empty() ? kLetsEncrypt : c.acme_directory, "--domains",
                        fmt::to_string(fmt::join(c.acme_domains, ",")), "--weekly-limit",
                        std::to_string(c.acme_weekly_limit)});
  if (auto plane = plane_of(layout)) spec.argv.insert(spec.argv.end(), {"--member", plane->member});
  if (!c.acme_check) spec.argv.emplace_back("--no-check");
  if (!c.acme_ca.empty()) spec.argv.push_back("--ca=" + c.acme_ca);
  spec.uses_proxies = true;
  return spec;
}

// With the usual port named from the start, the first token restarts neither store nor kubelet.
uint16_t expected_nodes_port(const ClusterConfig& c) {
  constexpr uint16_t kUsualNodesPort = 4223;
  return c.nodes_port != 0 ? c.nodes_port : kUsualNodesPort;
}

// A node port would take the connections of the program that listens there.
void add_node_ports(const ClusterConfig& c, uint16_t route_port, ChildSpec* store) {
  if (c.node_port_range.empty()) return;
  store->argv.insert(store->argv.end(), {"--node-ports", c.node_port_range});
  uint16_t nodes = expected_nodes_port(c);
  std::vector<uint16_t> own{c.api_port,
                            c.bus_port,
                            c.stream_port,
                            c.queues_port,
                            nodes,
                            bus::ticket_port(nodes),
                            kUsualProgramsPort,
                            kUsualImagesPort,
                            route_port,
                            c.wireguard_port != 0 ? c.wireguard_port : kUsualWireguardPort};
  if (c.ingress) own.insert(own.end(), {c.ingress_http_port, c.ingress_https_port});
  for (uint16_t port : own)
    store->argv.insert(store->argv.end(), {"--own-port", std::to_string(port)});
}

ChildSpec store_of(const ClusterConfig& c, const Layout& layout) {
  std::optional<ControlPlane> plane = plane_of(layout);
  std::string shared = shared_api_address(layout);
  ChildSpec spec =
      own("store", layout, "store",
          {"--state", layout.store(), "--pod-cidr", c.pod_cidr, "--service-cidr", c.service_cidr,
           "--ca-file", layout.pki("ca.crt"), "--api-port", std::to_string(c.api_port),
           "--api-address", shared.empty() ? c.address : shared, "--service-account-key",
           layout.pki("sa.key"), "--service-account-public-keys", layout.pki("sa.pub"),
           "--secrets-keys", layout.pki("secrets.keys")});
  if (plane)
    spec.argv.insert(spec.argv.end(),
                     {"--member", plane->member, "--api-down-file", api_down_file(layout)});
  // With a certificate for this address, a node could pose as this machine and serve programs.
  if (plane && c.node.empty()) spec.argv.insert(spec.argv.end(), {"--reserved-address", c.address});
  std::vector<std::string> names = c.api_names;
  if (c.listen != c.address && c.listen != "0.0.0.0" && !c.listen.starts_with("127."))
    names.push_back(c.listen);
  if (!names.empty())
    spec.argv.insert(spec.argv.end(), {"--api-names", fmt::to_string(fmt::join(names, ","))});
  if (c.ingress || (plane && plane->ingress)) spec.argv.emplace_back("--ingress");
  if (!c.cloud_provider.empty()) spec.argv.emplace_back("--cloud-provider");
  if (has_cloud_controller(c, layout)) spec.argv.emplace_back("--external-cloud");
  if (!c.service_account_issuers.empty())
    spec.argv.insert(spec.argv.end(), {"--service-account-issuer", c.service_account_issuers[0]});
  if (c.hollow == 0)
    spec.argv.insert(spec.argv.end(), {"--own-node", plane ? plane->first_node : c.node});
  // Administrators may keep the key elsewhere: then nobody signs certificates.
  if (exists(layout.pki("ca.key")))
    spec.argv.insert(spec.argv.end(), {"--ca-key-file", layout.pki("ca.key")});
  spec.argv.insert(spec.argv.end(), {"--front-proxy-ca-file", layout.pki("front-proxy-ca.crt")});
  spec.argv.insert(spec.argv.end(), {"--revocations", layout.revocations()});
  if (!c.login_groups_time.empty())
    spec.argv.insert(spec.argv.end(), {"--login-groups-time", c.login_groups_time});
  auto keep = [&](const char* option, const std::optional<int64_t>& n) {
    if (n) spec.argv.insert(spec.argv.end(), {option, std::to_string(*n)});
  };
  keep("--pod-eviction-seconds", c.pod_eviction_seconds);
  keep("--keep-hours", c.keep_hours);
  keep("--keep-revisions", c.keep_revisions);
  keep("--keep-mib", c.keep_mib);
  keep("--keep-changes-days", c.keep_changes_days);
  keep("--keep-changes-mib", c.keep_changes_mib);
  keep("--keep-audit-mib", c.keep_audit_mib);
  add_node_ports(c, plane ? plane->route_port : kUsualRoutePort, &spec);
  if (c.audit_access) spec.argv.emplace_back("--audit-access");
  spec.niceness = kFirst;
  for (const auto& [kind, time] : c.keep_kinds)
    spec.argv.insert(spec.argv.end(), {"--keep-kind", kind + "=" + time});
  return spec;
}

// containerd asks the registry at the node's address for imported images, never through a proxy.
std::string hosts_without_proxy(const ClusterConfig& c) {
  const char* set = std::getenv("NO_PROXY");
  if (!set) set = std::getenv("no_proxy");
  return set && *set ? c.address + "," + set : c.address;
}

ChildSpec containerd_of(const ClusterConfig& c, const Layout& layout) {
  ChildSpec spec{.name = "containerd",
                 .argv = agents::containerd_command(layout.containerd()),
                 .environment = {{"NO_PROXY", hosts_without_proxy(c)}},
                 .stop_seconds = 10,
                 .uses_proxies = !is_trial(layout)};
  if (!spec.uses_proxies) {
    std::string relay = fmt::format("socks5://127.0.0.1:{}", kPullRelayPort);
    spec.environment = {{"HTTP_PROXY", relay}, {"HTTPS_PROXY", relay}, {"NO_PROXY", c.address}};
  }
  // Go's heap profiler keeps each stack that it has ever sampled, and never frees that memory.
  const char* debug = std::getenv("GODEBUG");
  spec.environment["GODEBUG"] = debug != nullptr ? debug : "memprofilerate=0";
  spec.environment.merge(small_server_variables(memory_limit()));
  return spec;
}

// It lies outside containerd's own files, because the kubelet decides when containerd sees it.
std::string imported_host_file(const Layout& layout) {
  return layout.containerd() + "/imported/host/hosts.toml";
}

ChildSpec images_of(const ClusterConfig& c, const Layout& layout) {
  std::string dir = layout.containerd();
  return own("images", layout, "images:" + c.node,
             {"--node",
              c.node,
              "--address",
              c.address,
              "--containerd-root",
              dir + "/root",
              "--containerd-socket",
              agents::containerd_socket(dir),
              "--hosts-file",
              imported_host_file(layout),
              "--ca-file",
              layout.pki("ca.crt"),
              "--cert",
              layout.pki("node.crt"),
              "--key",
              layout.pki("node.key"),
              "--registries-dir",
              dir + "/registries",
              "--pushed-dir",
              layout.dir + "/" + pushed::kDirectory});
}

// The ports of this machine that its Pods also use without a Service, for example to read metrics.
std::vector<uint16_t> ports_for_pods(const ClusterConfig& c) {
  std::vector<uint16_t> out{c.stream_port};
  if (!c.joined()) out.push_back(c.api_port);
  if (c.ingress) out.insert(out.end(), {c.ingress_http_port, c.ingress_https_port});
  return out;
}

// The ports that load balancers leave to Kubus, also while their programs don't run.
std::vector<std::string> reserved_port_args(const ClusterConfig& c, const Layout& layout) {
  std::vector<std::string> out;
  auto add = [&](const char* option, std::initializer_list<uint16_t> ports) {
    for (uint16_t port : ports) {
      if (port != 0) out.insert(out.end(), {option, std::to_string(port)});
    }
  };
  add("--own-port", {c.stream_port});
  if (!c.joined()) {
    std::optional<ControlPlane> plane = plane_of(layout);
    add("--own-port",
        {c.api_port, c.bus_port, c.nodes_port, bus::ticket_port(c.nodes_port), c.queues_port,
         kUsualProgramsPort, plane ? plane->route_port : kUsualRoutePort});
  }
  if (c.ingress) add("--ingress-port", {c.ingress_http_port, c.ingress_https_port});
  return out;
}

// The ports on which the machine's components reach each other. A hostPort is translated before
// they get a packet.
void add_reserved_ports(const ClusterConfig& c, const Layout& layout,
                        std::vector<std::string>* words) {
  std::vector<uint16_t> ports{c.stream_port};
  if (!c.joined()) {
    const uint16_t nodes = expected_nodes_port(c);
    const std::optional<ControlPlane> plane = plane_of(layout);
    ports.insert(ports.end(), {c.api_port, c.bus_port, nodes, bus::ticket_port(nodes),
                               plane ? plane->route_port : kUsualRoutePort});
  }
  for (uint16_t port : ports) {
    if (port != 0) words->insert(words->end(), {"--reserved-port", std::to_string(port)});
  }
  for (uint16_t port : {c.ingress_http_port, c.ingress_https_port}) {
    if (c.ingress) words->insert(words->end(), {"--ingress-port", std::to_string(port)});
  }
}

void add_kubelet_args(const ClusterConfig& c, std::vector<std::string>* words) {
  for (const std::string& arg : c.kubelet_args) {
    size_t equals = arg.find('=');
    words->push_back("--" + arg.substr(0, equals));
    if (equals != std::string::npos) words->push_back(arg.substr(equals + 1));
  }
}

// The arguments that name all Pod ranges.
void add_pod_ranges(const ClusterConfig& c, const Layout& layout, ChildSpec* spec) {
  spec->argv.insert(spec->argv.end(), {"--pod-cidr", c.pod_cidr});
  if (std::string added = read_added_ranges(layout); !added.empty())
    spec->argv.insert(spec->argv.end(), {"--added-pod-cidr", added});
}

// For the proxy and the network agent.
void add_wireguard(const ClusterConfig& c, const Layout& layout, ChildSpec* spec) {
  spec->argv.insert(spec->argv.end(), {"--wireguard-interface", layout.wireguard_interface(),
                                       "--wireguard-port", std::to_string(c.wireguard_port)});
  if (c.behind_nat) spec->argv.insert(spec->argv.end(), {"--tunnel-address", c.address});
}

ChildSpec kubelet_of(const ClusterConfig& c, const Layout& layout) {
  std::string endpoint = c.runtime_endpoint;
  if (endpoint.empty()) endpoint = "unix://" + agents::containerd_socket(layout.containerd());
  std::vector<std::string> kubelet{"--node",  c.node,           "--runtime-endpoint", endpoint,
                                   "--state", layout.kubelet(), "--address",          c.address};
  if (c.stream_port != 0)
    kubelet.insert(kubelet.end(), {"--stream-port", std::to_string(c.stream_port)});
  kubelet.insert(kubelet.end(), {"--cert", layout.pki("node.crt"), "--key", layout.pki("node.key"),
                                 "--client-ca", layout.pki("ca.crt")});
  kubelet.insert(kubelet.end(), {"--proxy-id", layout.id(), "--proxy-state", layout.proxy()});
  if (has_usual_logs(layout)) kubelet.insert(kubelet.end(), {"--log-root", UsualPaths().logs});
  if (c.runtime_endpoint.empty())
    kubelet.insert(kubelet.end(),
                   {"--own-runtime", "--registries-dir", layout.containerd() + "/registries",
                    "--imported-host-file", imported_host_file(layout)});
  if (c.runtime_endpoint.empty() && agents::default_handler(layout.containerd()) == "crun") {
    kubelet.insert(kubelet.end(), {"--own-runtime-handler", "crun"});
    if (agents::is_crun_old()) kubelet.emplace_back("--old-crun");
  }
  if (c.low_ports) kubelet.emplace_back("--low-ports");
  if (c.disk_limits_by_size) kubelet.emplace_back("--disk-limits-by-size");
  if (c.memory_limit_by_size) kubelet.emplace_back("--memory-limit-by-size");
  if (is_trial(layout)) kubelet.emplace_back("--trial");
  if (c.network == "none" && c.runtime_endpoint.empty())
    kubelet.insert(kubelet.end(), {"--cni-conf-dir", agents::kPluginConfigurations});
  for (const std::string& mirror : c.registry_mirrors)
    kubelet.insert(kubelet.end(), {"--registry-mirror", mirror});
  if (c.keep_log_hours > 0)
    kubelet.insert(kubelet.end(), {"--keep-log-hours", std::to_string(*c.keep_log_hours),
                                   "--keep-log-mib", std::to_string(c.keep_log_mib)});
  std::ranges::copy(node_arguments(c), std::back_inserter(kubelet));
  add_reserved_ports(c, layout, &kubelet);
  add_kubelet_args(c, &kubelet);
  if (is_dual_stack(c.pod_cidr) && std::ranges::count(kubelet, "--ipv6-address") == 0)
    kubelet.insert(kubelet.end(), {"--ipv6-address", agents::ipv6_address_beside(c.address)});
  return own("kubelet", layout, "kubelet:" + c.node, std::move(kubelet));
}

// IPVS leaves port 53 of the Service to the DNS agent. Other network plugins apply policies after
// the translation, and most policies allow only that port.
bool translates_ports(const ClusterConfig& c) {
  return c.proxy_mode != "ipvs" && c.network != "none" && c.runtime_endpoint.empty();
}

std::string dns_port_of(const ClusterConfig& c) {
  const bool keeps_port = !c.free_dns_port || !translates_ports(c);
  return std::to_string(keeps_port ? pod_network::kDnsPort : pod_network::kOwnDnsPort);
}

void add_node(const ClusterConfig& c, const Layout& layout, std::vector<ChildSpec>* out) {
  if (c.runtime_endpoint.empty()) {
    out->push_back(containerd_of(c, layout));
    if (is_trial(layout)) out->push_back(keeper("pulls", layout));
    // Clusters of earlier versions whose CA's key is kept elsewhere have no certificate for it.
    if (exists(layout.pki("node.crt"))) out->push_back(images_of(c, layout));
  }
  out->push_back(kubelet_of(c, layout));
  out->push_back(
      own("proxy", layout, "proxy:" + c.node,
          {"--node", c.node, "--id", layout.id(), "--state", layout.proxy(), "--mode", c.proxy_mode,
           "--service-cidr", c.service_cidr, "--kubelet-state", layout.kubelet()}));
  add_pod_ranges(c, layout, &out->back());
  if (c.network == "none" || !c.runtime_endpoint.empty())
    out->back().argv.emplace_back("--foreign-network");
  if (c.firewalld_policies) out->back().argv.emplace_back("--firewalld-policies");
  out->back().argv.insert(out->back().argv.end(), {"--tunnel", layout.vxlan_interface()});
  if (uses_wireguard(c)) add_wireguard(c, layout, &out->back());
  for (uint16_t port : ports_for_pods(c))
    out->back().argv.insert(out->back().argv.end(), {"--open-port", std::to_string(port)});
  std::ranges::copy(reserved_port_args(c, layout), std::back_inserter(out->back().argv));
  out->back().argv.insert(out->back().argv.end(), {"--dns-port", dns_port_of(c)});
  out->push_back(dns_of(c, layout));
  if (connects_machines(c)) out->push_back(network_of(c, layout));
  if (!c.ingress) return;
  out->push_back(own(
      "ingress", layout, "ingress:" + c.node,
      {"--node", c.node, "--state", layout.ingress(), "--address", c.address, "--http-port",
       std::to_string(c.ingress_http_port), "--https-port", std::to_string(c.ingress_https_port),
       "--requests", layout.kubelet() + requests::kFolder, "--keep-log-mib",
       std::to_string(c.keep_log_mib), "--leases", pool::lease_ends_file(layout.id())}));
  out->back().argv.insert(
      out->back().argv.end(),
      {"--internal", c.pod_cidr + "," + c.service_cidr + "," + read_added_ranges(layout)});
  if (c.ingress_on_all_addresses) out->back().argv.emplace_back("--all-addresses");
  if (c.ingress_ipv6) out->back().argv.emplace_back("--ipv6");
  if (!c.ingress_proxy_protocol.empty())
    out->back().argv.insert(out->back().argv.end(), {"--proxy-protocol", c.ingress_proxy_protocol});
  if (!c.ingress_trusted_proxies.empty())
    out->back().argv.insert(out->back().argv.end(),
                            {"--trusted-proxies", c.ingress_trusted_proxies});
}

// Also the server of Queues, if there are any and it can run.
void add_cloud(const ClusterConfig& c, const Layout& layout, std::vector<ChildSpec>* out) {
  Needs needs = read_needs(layout);
  bool on_nodes = c.load_balancer_on_nodes && c.load_balancer_range.empty();
  if (!c.uses_cloud() && !needs.any() && !(on_nodes && needs.balancers)) return;
  // The messages of Queues are on one disk: that of the oldest machine.
  if (auto plane = plane_of(layout); plane && needs.queues) {
    std::vector<PlaneMachine> all = machines_of(layout).machines;
    if (!all.empty() && all.front().name != plane->member) return;
  }
  std::vector<std::string> more{"--load-balancer-range",
                                c.load_balancer_range,
                                "--provider",
                                c.cloud_provider,
                                "--node",
                                c.node};
  if (on_nodes) more.emplace_back("--load-balancer-on-nodes");
  if (has_cloud_controller(c, layout)) more.emplace_back("--cloud-controller");
  if (needs.queues) {
    std::string problem = queue_server_problem(c);
    if (problem.empty()) {
      out->push_back(
          {.name = "nats-queues", .argv = {queue_server_program(c), "-c", layout.queues_config()}});
    }
    more.insert(more.end(),
                {"--queues", layout.queues(), "--queues-credentials", layout.credentials("queues"),
                 "--queues-address", c.address, "--queues-port", std::to_string(c.queues_port),
                 "--queues-problem", problem});
  }
  out->push_back(elected("cloud", layout, std::move(more)));
}

void add_authentication(const ClusterConfig& c, const Layout& layout, ChildSpec* gateway) {
  auto add = [&](const char* option, const std::string& value) {
    gateway->argv.insert(gateway->argv.end(), {option, value});
  };
  if (!c.service_account_issuers.empty())
    add("--service-account-issuer", c.service_account_issuers[0]);
  if (!c.service_account_jwks_uri.empty())
    add("--service-account-jwks-uri", c.service_account_jwks_uri);
  std::string providers = providers_text(c);
  if (providers.empty()) return;
  add("--providers", providers_file(layout));
  add("--provider-keys", provider_keys_file(layout));
  // It reads the file only at its start: the changed environment restarts it.
  gateway->environment["KUBUS_PROVIDERS"] = to_hex(secrets::sha256(as_bytes(providers)));
}

// Before 2.9.17, a reload replaces a server's accounts, but leaves its links with the former ones.
// Each then counts subscriptions by itself, so that routes miss some for good: those of nodes, and
// those that nodes share with this machine. A version that can't be read counts as such a one.
bool reload_breaks_routes() {
  static const bool kBreaks = [] {
    constexpr NatsVersion kFirstSound{2, 9, 17};
    auto version = nats_server_version(find_program("nats-server"));
    return !version || *version < kFirstSound;
  }();
  return kBreaks;
}

// A server with routes may have to restart to read its files, so it does only for what needs that.
std::string routed_bus_key(const Layout& layout) {
  auto config = read_file(layout.bus_config()), certificate = read_file(layout.pki("route.crt"));
  return config && certificate ? bus::without_routes(*config) + *certificate : "";
}

ChildSpec controllers_of(const ClusterConfig& c, const Layout& layout) {
  std::vector<std::string> more{"--node-grace-seconds", std::to_string(c.node_grace_seconds)};
  // Controllers of an earlier release don't know the option.
  if (c.keep_volume_hours != ClusterConfig().keep_volume_hours)
    more.insert(more.end(), {"--keep-volume-hours", std::to_string(c.keep_volume_hours)});
  std::string nodes;
  for (const PlaneMachine& machine : machines_of(layout).machines)
    nodes += (nodes.empty() ? "" : ",") + machine.name;
  if (nodes.empty() && c.hollow == 0) nodes = c.node;
  if (!nodes.empty()) more.insert(more.end(), {"--control-plane", nodes});
  if (c.schedulable) more.emplace_back("--schedulable");
  return elected("controllers", layout, std::move(more));
}

ChildSpec subscriptions_of(const ClusterConfig& c, const Layout& layout) {
  ChildSpec spec = elected("subscriptions", layout,
                           {"--allow-addresses", c.subscription_addresses, "--dashboard",
                            dashboard_url_of(c, layout), "--source", c.subscription_source});
  spec.uses_proxies = c.subscription_proxy;
  if (!is_replicated(layout)) return spec;
  // For alerts without a majority. The program of an earlier release would refuse new options.
  spec.environment["KUBUS_ALARM_FILE"] = PlaneFiles(layout).dir + "/alarm";
  std::string& addresses = spec.environment["KUBUS_MEMBERS"];
  for (const PlaneMachine& machine : machines_of(layout).machines)
    addresses += (addresses.empty() ? "" : ",") + machine.address;
  return spec;
}

// A reload checks every connection again, so it happens only after a change of the server's files.
ChildSpec server_for_others(const std::string& name, const Layout& layout,
                            const std::string& config) {
  std::string certificates =
      read_or_empty(layout.pki("node.crt")) + read_or_empty(layout.pki("ca.crt"));
  return {.name = name,
          .argv = {find_program("nats-server"), "-c", config},
          .reload_signal = SIGHUP,
          .niceness = kFirst,
          .batched = true,
          .reload_key =
              to_hex(secrets::sha256(as_bytes(read_or_empty(config)), as_bytes(certificates))),
          // A link whose handshake spans such a reload never learns of new subscriptions.
          .links_to = reload_breaks_routes() ? "nats-server" : ""};
}

std::vector<ChildSpec> bus_servers(const ClusterConfig& c, const Layout& layout, bool replicated) {
  std::vector<ChildSpec> out;
  // Without SCHED_BATCH it preempts its clients and passes their messages on one by one, which
  // costs a fifth of the requests over HTTPS.
  out.push_back({.name = "nats-server",
                 .argv = {find_program("nats-server"), "-c", layout.bus_config()},
                 .environment = bus_environment(c),
                 .reload_signal = SIGHUP,
                 .niceness = kFirst,
                 .batched = true});
  // A reload ends outside programs' rights to the replies that they owe, so it needs a reason.
  out.back().reload_key = to_hex(secrets::sha256(as_bytes(read_or_empty(layout.bus_config()))));
  if (replicated) {
    out.back().reload_key = routed_bus_key(layout);
    // Without a key a file is unreadable, and the server couldn't start again.
    if (reload_breaks_routes() && !out.back().reload_key.empty())
      out.back().reload_signal = SIGKILL;
    out.back().restarts_on_request = true;
    out.back().stop_seconds = 1;  // it has no state, but would wait for dead routes
  } else if (c.stream_deleted != 0) {
    // A server takes the stream's folder only at its start.
    out.back().environment["KUBUS_STREAM_DELETED"] = std::to_string(c.stream_deleted);
  }
  if (c.nodes_port != 0) {
    // A server takes a link only at its start: the changed environment restarts it.
    out.back().environment["KUBUS_LINK"] = std::to_string(c.link_port);
    if (c.stream && !replicated) out.back().environment["KUBUS_STREAM"] = "here";
  }
  if (c.nodes_port != 0 && !exists(PlaneFiles(layout).isolated())) {
    if (exists(tickets_bus_config(layout))) {
      out.push_back(server_for_others("nats-tickets", layout, tickets_bus_config(layout)));
      // A reload can't change the signing key.
      if (auto rules = read_ticket_rules(layout); rules && *rules)
        out.back().environment["KUBUS_TICKETS_OF"] =
            (*rules)->history + pki::key_hash(read_or_empty(layout.pki("ca.crt")));
    }
    out.push_back(server_for_others("nats-nodes", layout, layout.nodes_bus_config()));
    if (c.stream)
      out.back().environment["KUBUS_STREAM"] =
          replicated ? std::to_string(c.stream_deleted) : "linked";
  }
  return out;
}

}  // namespace

ChildSpec dns_of(const ClusterConfig& c, const Layout& layout) {
  ChildSpec spec = own("dns", layout, "dns:" + c.node,
                       {"--state", layout.dns(), "--interface", layout.dns_interface(), "--port",
                        dns_port_of(c), "--kubelet-state", layout.kubelet()});
  if (translates_ports(c)) spec.argv.emplace_back("--all-ports");
  return spec;
}

ChildSpec network_of(const ClusterConfig& c, const Layout& layout) {
  ChildSpec spec =
      own("network", layout, "network:" + c.node,
          {"--node", c.node, "--state", layout.network(), "--interface", layout.vxlan_interface()});
  add_pod_ranges(c, layout, &spec);
  if (c.network == "vxlan") spec.argv.emplace_back("--vxlan-only");
  if (uses_wireguard(c)) {
    add_wireguard(c, layout, &spec);
    spec.argv.insert(spec.argv.end(), {"--service-cidr", c.service_cidr});
    if (c.runtime_endpoint.empty()) spec.argv.insert(spec.argv.end(), {"--bridge", layout.id()});
  } else if (c.wireguard_port != 0) {  // it may have used WireGuard, and removes that
    spec.argv.insert(spec.argv.end(), {"--wireguard-interface", layout.wireguard_interface()});
  }
  return spec;
}

Status check_kubelet_args(const ClusterConfig& c, const Layout& layout) {
  std::filesystem::path disk = layout.kubelet();
  while (!exists(disk.string()) && disk.has_relative_path()) disk = disk.parent_path();
  auto check = [&](const std::vector<std::string>& more, const std::string& subject) -> Status {
    std::vector<std::string> words{
        find_program("kubus-kubelet"), "--check", "--node", "any", "--state", disk.string(),
        "--runtime-endpoint",          "unix:///"};
    std::ranges::copy(node_arguments(c), std::back_inserter(words));
    std::ranges::copy(more, std::back_inserter(words));
    auto checked = output_of_program(words);
    if (checked) return {};
    std::string_view message = checked.error().message;
    return Error(Code::kBadRequest, subject + std::string(take_until(&message, '\n')));
  };
  Status s;
  bool reserves = !c.system_reserved.empty() || !c.kube_reserved.empty();
  if (reserves && !c.node.empty()) s = check({}, "");
  if (s && reserves && c.hollow > 0) s = check({"--hollow=1"}, "");
  std::vector<std::string> args;
  add_kubelet_args(c, &args);
  if (!s || args.empty()) return s;
  if (reserves && c.node.empty()) args.emplace_back("--hollow=1");
  return check(args, "--kubelet-arg: ");
}

std::string api_url_of(const ClusterConfig& c, const Layout& layout) {
  std::string address = shared_api_address(layout);
  if (address.empty()) address = c.address.empty() ? c.listen : c.address;
  return fmt::format("https://{}:{}", address, c.api_port);
}

std::string dashboard_url_of(const ClusterConfig& c, const Layout& layout) {
  if (c.dashboard_url == "off") return "";
  return fmt::format("{}/ui/", c.dashboard_url.empty() ? api_url_of(c, layout) : c.dashboard_url);
}

ChildSpec gateway_of(const ClusterConfig& c, const Layout& layout) {
  std::string port = ":" + std::to_string(c.api_port);
  std::vector<std::string> more{"--listen",
                                c.listen + port,
                                "--cert",
                                layout.pki("gateway.crt"),
                                "--key",
                                layout.pki("gateway.key"),
                                "--client-ca",
                                layout.pki("ca.crt"),
                                "--service-account-key",
                                layout.pki("sa.pub"),
                                "--front-proxy-cert",
                                layout.pki("front-proxy.crt"),
                                "--front-proxy-key",
                                layout.pki("front-proxy.key")};
  more.insert(more.end(),
              {"--node-cert", layout.pki("node.crt"), "--node-key", layout.pki("node.key")});
  // Beside a listener on all addresses, the kernel refuses another one on its port.
  if (c.listen != "0.0.0.0") {
    if (c.address != c.listen) more.insert(more.end(), {"--listen", c.address + port});
    if (std::string shared = shared_api_address(layout); !shared.empty())
      more.insert(more.end(), {"--listen", shared + port});
  }
  if (c.guests) {
    more.insert(more.end(),
                {"--guest-streams", c.address, "--guest-cert", layout.pki("guest-client.crt"),
                 "--guest-key", layout.pki("guest-client.key")});
    if (auto plane = plane_of(layout)) more.insert(more.end(), {"--member", plane->member});
  }
  ChildSpec spec = own("gateway", layout, "gateway", std::move(more));
  spec.niceness = kFirst;
  spec.batched = true;  // like the bus server
  spec.hang_seconds = kGatewayHangSeconds;
  spec.down_file = api_down_file(layout);
  add_authentication(c, layout, &spec);
  return spec;
}

std::vector<ChildSpec> components_of(const ClusterConfig& c, const Layout& layout) {
  std::vector<ChildSpec> out;
  if (c.joined()) {
    add_node(c, layout, &out);
    out.push_back(keeper_with_proxies("machine", layout));
    return out;
  }
  bool replicated = is_replicated(layout);
  out = bus_servers(c, layout, replicated);
  if (replicated) {
    out.push_back(keeper("member", layout));
    out.back().niceness = kFirst;
  } else {
    out.push_back(store_of(c, layout));
  }
  out.push_back(keeper("users", layout));
  if (exists(layout.backup_schedule())) out.push_back(keeper_with_proxies("backups", layout));
  if (exists(user_backups_directory(layout))) {
    out.push_back(keeper_with_proxies("user-backups", layout));
    // A change restarts it.
    out.back().environment["KUBUS_ANNOUNCES"] =
        plane_of(layout).value_or(ControlPlane()).member + "@" + c.address;
  }
  if (c.stream) {
    out.push_back(own("stream", layout, "stream",
                      {"--stream-credentials", layout.credentials("stream-writer"), "--max-bytes",
                       std::to_string(c.stream_max_bytes)}));
  }
  if (!c.node.empty()) add_node(c, layout, &out);
  if ((replicated || c.guests) && !c.node.empty())
    out.push_back(keeper_with_proxies("machine", layout));
  out.push_back(gateway_of(c, layout));
  // A member stops before its gateway, so the API's address moves to one that runs.
  if (replicated) out.push_back(store_of(c, layout));
  if (!is_trial(layout) || exists(TrialFiles(layout).filled()))
    out.push_back(elected("scheduler", layout, {}));
  out.push_back(controllers_of(c, layout));
  add_cloud(c, layout, &out);
  if (!c.acme_email.empty() && !is_trial(layout)) out.push_back(acme_of(c, layout));
  if (read_needs(layout).subscriptions && !is_trial(layout))
    out.push_back(subscriptions_of(c, layout));
  if (c.hollow > 0) {
    out.push_back(
        {.name = "hollow",
         .argv = {find_program("kubus-kubelet"), "--credentials", layout.credentials(kHollowPrefix),
                  "--node", kHollowPrefix, "--hollow", std::to_string(c.hollow), "--hollow-windows",
                  std::to_string(c.hollow_windows), "--address", c.address},
         .niceness = kSimulated});
    std::ranges::copy(node_arguments(c), std::back_inserter(out.back().argv));
    for (const std::string& arg : c.kubelet_args) {
      if (arg.starts_with("hollow-first=")) out.back().argv.push_back("--" + arg);
    }
  }
  return out;
}

}  // namespace kubus::machine
