
#include <algorithm>
#include <cstdlib>
#include <iostream>

#include "agents/proxy/balancer/announcer.h"
#include "agents/proxy/balancer/lan.h"
#include "agents/proxy/conntrack/flows.h"
#include "agents/proxy/firewall/kernel.h"
#include "agents/proxy/firewall/upkeep.h"
#include "agents/proxy/health/server.h"
#include "agents/proxy/host.h"
#include "agents/proxy/kept.h"
#include "agents/proxy/mode.h"
#include "agents/proxy/nft/localnet.h"
#include "agents/proxy/nft/table.h"
#include "agents/proxy/pod_fence.h"
#include "agents/proxy/policy/policies.h"
#include "agents/proxy/proxy.h"
#include "bus/host/program.h"
#include "bus/kit/background.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/range_list.h"
#include "services/common/host/node/stop_request.h"
#include "services/common/host/os/haproxy_user.h"

namespace {

using namespace kubus;

// What must follow when the kernel has all rules of one mode.
Status finish(proxy::Mode mode, const std::string& name) {
  Status opened = proxy::open_localnet(name);
  for (proxy::Mode other : proxy::kModes) {
    Status removed = other == mode ? Status() : proxy::remove_rules(other, name);
    if (!removed) return removed;
  }
  return opened;
}

// Nodes without haproxy need the rules, too: for the packets of other nodes.
proxy::IngressController ingress_controller(const ip::ClusterRanges& pods) {
  return {haproxy_user().id, pods.of(ip::Family::kV4)};
}

proxy::RuleOptions rule_options(const std::string& name, const ip::ClusterRanges& pods,
                                const ip::Range& services) {
  std::vector<std::string> all = proxy::cidr_list(pods.of(services.family()));
  return {name, all.front(), ip::cidr_of(services), {all.begin() + 1, all.end()}};
}

proxy::ClusterTraffic traffic_of(const OptionValues& given, proxy::Mode mode,
                                 const ip::ClusterRanges& pods, const ip::ClusterRanges& services) {
  proxy::ClusterTraffic out{.pods = pods,
                            .services = services,
                            .bridge = given.flag("foreign-network") ? "" : given.text("id"),
                            .ipvs = mode == proxy::Mode::kIpvs,
                            .firewalld_policies = given.flag("firewalld-policies"),
                            .dns_port = static_cast<int>(given.number("dns-port")),
                            .wireguard = given.text("wireguard-interface"),
                            .wireguard_port = static_cast<uint16_t>(given.number("wireguard-port")),
                            .tunnel_address = given.text("tunnel-address")};
  for (const std::string& port : given.list("open-port"))
    out.ports.insert(static_cast<uint16_t>(std::strtoul(port.c_str(), nullptr, 10)));
  out.ports.erase(0);
  return out;
}

proxy::MachinePorts machine_ports(const OptionValues& given, proxy::Mode mode) {
  auto numbers = [&](const char* option) {
    std::set<int> out;
    for (const std::string& port : given.list(option))
      out.insert(parse_integer<uint16_t>(port).value_or(0));
    return out;
  };
  return {.listeners = sockets::own_listeners,
          .of_kubus = numbers("own-port"),
          .of_ingress = numbers("ingress-port"),
          .restricts_clients = mode != proxy::Mode::kIpvs};
}

void end_flows(const bus::Ports& ports, std::vector<proxy::Frontend> changed) {
  kit::run_in_background(ports, "conntrack", [changed = std::move(changed)] {
    auto ended = proxy::end_stale_flows(changed);
    return ended ? Status() : Status(ended.error());
  });
}

// Other clusters on this machine have routes of their own.
agents::MachineWatchOptions watch_options(proxy::Proxy& services, proxy::ConnectionCheck& check,
                                          const ip::ClusterRanges& pods, const std::string& state) {
  return {.changed = [&services](const agents::Silence& silence) { services.on_silence(silence); },
          .check_connections = std::bind_front(&proxy::ConnectionCheck::begin, &check),
          .directory = state,
          .ranges =
              [pods] {
                std::set<ip::Range> all = agents::routed_node_ranges();
                std::erase_if(all, [&](const ip::Range& range) { return !pods.contains(range); });
                return all;
              }};
}

std::vector<ip::Range> all_ranges(std::initializer_list<ip::ClusterRanges> of) {
  std::vector<ip::Range> out;
  for (ip::Family family : ip::kFamilies) {
    for (const ip::ClusterRanges& ranges : of)
      std::ranges::copy(ranges.of(family), std::back_inserter(out));
  }
  return out;
}

// Without the callbacks that need other parts of the program.
proxy::ProxyOptions proxy_options(const bus::HostProgram& program, const bus::Ports& ports,
                                  proxy::Mode mode, const std::string& name,
                                  const ip::ClusterRanges& pods,
                                  const ip::ClusterRanges& services) {
  const OptionValues& given = program.values();
  std::string state = given.text("state"), kubelet = given.text("kubelet-state");
  // The Pods that a shutdown stops run again after the boot, so the copies keep their endpoints.
  auto keep = [=](std::function<Status()> write) {
    if (kubelet.empty() || !read_stop_request(kubelet))
      kit::run_in_background(ports, "keep", std::move(write));
  };
  return {.client = {.cluster = ClusterName(program.credentials().cluster),
                     .actor = Actor(program.credentials().actor)},
          .node = given.text("node"),
          .dual_stack = services.v6.has_value(),
          .keep =
              [=](std::string rules) {
                keep([=, rules = std::move(rules)] { return proxy::keep(state, mode, rules); });
              },
          .written =
              [=] { kit::run_in_background(ports, "modes", [=] { return finish(mode, name); }); },
          .end_flows =
              [=](std::vector<proxy::Frontend> changed) { end_flows(ports, std::move(changed)); },
          .machine = machine_ports(given, mode),
          .dns_port = static_cast<int>(given.number("dns-port")),
          .internal = all_ranges({pods, services}),
          .keep_frontends =
              [=](proxy::FrontendsByService all) {
                keep([=, all = std::move(all)] { return proxy::keep_frontends(state, all); });
              },
          .kept = proxy::kept_frontends(state)};
}

int serve(const bus::HostProgram& program, proxy::Mode mode, const ip::ClusterRanges& pods,
          const ip::ClusterRanges& services) {
  const OptionValues& given = program.values();
  const bus::Credentials& credentials = program.credentials();
  std::string state = given.text("state");
  std::string name = proxy::table_name(credentials.cluster, given.text("id"));
  bus::Host host(program.host_options());
  bus::Ports ports = host.ports();
  auto warn = [&](const Status& s) {
    if (!s) ports.log.warn(s.error().message);
  };
  proxy::RuleOptions v4 = rule_options(name, pods, services.v4);
  std::optional<proxy::RuleOptions> v6;
  if (services.v6) v6 = rule_options(name, pods, *services.v6);
  warn(proxy::prepare_host(v6.has_value()));
  auto restore = [&] {
    warn(proxy::restore(state, mode, name, proxy::table_name(credentials.cluster, "")));
  };
  restore();
  warn(proxy::open_localnet(name));
  proxy::Adapter adapter = proxy::make_adapter(mode, ports, host.loop(), v4, v6);
  std::unique_ptr<proxy::Proxy> proxy;
  proxy::HealthServer health(
      host.loop(), [&] { return proxy && proxy->healthy(); }, v6.has_value());
  proxy::ProxyOptions options = proxy_options(program, ports, mode, name, pods, services);
  options.health = [&](const std::string& service, const proxy::HealthCheck& check) {
    warn(health.set(service, check));
  };
  options.restore = restore;
  const kit::ClientOptions client = options.client;
  proxy =
      std::make_unique<proxy::Proxy>(ports, *adapter.rules, *adapter.dataplane, std::move(options));
  proxy::ConnectionCheck connections(ports);
  agents::MachineWatch machines(ports, watch_options(*proxy, connections, pods, state));
  proxy::Policies policies(
      host, credentials,
      {.node = given.text("node"),
       .services_table = name,
       .bridge = given.text("id"),  // the name of the bridge identifies the cluster
       .ipv6_pods = v6 ? proxy::nft_networks(v6->pod_cidrs()) : "",
       .services = v4.service_cidr,
       .ingress =
           given.flag("foreign-network") ? std::nullopt : std::optional(ingress_controller(pods)),
       .internal = {all_ranges({pods}), all_ranges({services})},
       .state = state,
       .kubelet_state = given.text("kubelet-state"),
       .enforced_file = pod_network::enforced_pods_file(given.text("id"))});
  proxy::PodFence fence(host, {client, name, given.text("id"), pods, given.text("node")});
  proxy::Lan lan(proxy::balancer_interface(given.text("id")), proxy::Nftables::run);
  proxy::Announcer announcer(ports, lan, {.client = client, .node = given.text("node")});
  proxy::Upkeep upkeep(ports,
                       {.name = name,
                        .mode = mode,
                        .traffic = traffic_of(given, mode, pods, services),
                        .tunnel = given.text("tunnel"),
                        .services_lost = [&] { proxy->on_rules_lost(); },
                        .tables_lost = [&] { warn(lan.restore()); },
                        .refused = std::bind_front(&proxy::Proxy::report_refused, proxy.get())});
  restore();  // a firewall may have removed the rules before anything watched them
  return host.run();
}

int remove(const bus::HostProgram& program) {
  const OptionValues& given = program.values();
  std::string cluster = given.text("remove");
  std::string name = proxy::table_name(cluster, given.text("id"));
  Status all = proxy::close_localnet(name);
  auto add = [&](Status s) {
    if (all) all = std::move(s);
  };
  for (proxy::Mode mode : proxy::kModes) add(proxy::remove_rules(mode, name));
  add(proxy::remove_policies(name, pod_network::enforced_pods_file(given.text("id"))));
  add(proxy::PodFence::remove(name, given.text("id")));
  add(proxy::remove_upkept_rules(name));
  add(proxy::hold_balancer_addresses(proxy::balancer_interface(given.text("id")), {},
                                     proxy::Nftables::run));
  add(proxy::remove_rules(proxy::Mode::kNftables, proxy::table_name(cluster, "")));
  return all ? 0 : program.fail(all.error());
}

int list_firewalls(const bus::HostProgram& program) {
  const OptionValues& given = program.values();
  auto lines =
      proxy::describe_firewalls(proxy::table_name(given.text("firewalls"), given.text("id")));
  if (!lines) return program.fail(lines.error());
  std::cout << *lines;
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  bus::HostProgram program("kubus-proxy", "Routes the traffic of Services on this node");
  program.credentials_are_optional();
  program.options.text("node", "NAME", "Name of this machine's Node");
  program.options.text("id", "ID",
                       "Tells this cluster from others of the same name on this machine", "");
  program.options.text("state", "DIR", "Directory for the rules, which are kept across restarts");
  program.options.text("kubelet-state", "DIR", "The --state of kubus-kubelet", "");
  program.options.text("pod-cidr", "CIDR", "Address ranges of Pods, IPV4 or IPV4,IPV6",
                       "10.244.0.0/16");
  program.options
      .number("dns-port", "PORT", "The --port of kubus-dns, to which port 53 of its Service leads",
              pod_network::kDnsPort)
      .range(1, UINT16_MAX);
  program.options.text("added-pod-cidr", "LIST", "Further ranges of Pods, separated by commas", "");
  program.options.text("service-cidr", "CIDR",
                       "The same for Services; connections there that no Service serves are "
                       "rejected",
                       "10.96.0.0/16");
  program.options.text("mode", "MODE",
                       "How the kernel forwards packets: nftables, iptables or ipvs", "nftables");
  program.options.flag("foreign-network",
                       "Another plugin connects the Pods: NetworkPolicies can't recognize the "
                       "Ingress controller");
  program.options.text("tunnel", "NAME", "VXLAN interface that leads to the other nodes", "");
  program.options.text("wireguard-interface", "NAME", "WireGuard interface that replaces it", "");
  program.options.number("wireguard-port", "PORT", "Its UDP port").range(1, UINT16_MAX);
  program.options.text("tunnel-address", "ADDRESS", "Address of this node behind NAT", "");
  program.options.list("open-port", "PORT",
                       "TCP port of this node that its firewall opens for the node's Pods");
  program.options.flag("firewalld-policies",
                       "Add policies to a firewalld that has locked its table");
  program.options.list("own-port", "PORT", "TCP port of Kubus, which no load balancer gets");
  program.options.list("ingress-port", "PORT", "The same for the Ingress");
  program.options.text("firewalls", "CLUSTER",
                       "List the chains that can drop this cluster's packets, then exit");
  program.options.text("remove", "CLUSTER", "Remove the rules of this cluster, then exit");
  if (auto end = program.parse(argc, argv)) return *end;
  if (program.values().has("remove")) return remove(program);
  if (program.values().has("firewalls")) return list_firewalls(program);
  for (const char* name : {"credentials", "node", "state"}) {
    if (!program.values().has(name))
      return program.fail(Error(Code::kBadRequest, std::string("--") + name + " is required"), 2);
  }
  auto mode = proxy::mode_named(program.values().text("mode"));
  if (!mode) return program.fail(mode.error(), 2);
  auto pods = ip::parse_cluster_ranges(program.values().text("pod-cidr"),
                                       program.values().text("added-pod-cidr")),
       services = ip::parse_cluster_ranges(program.values().text("service-cidr"));
  if (!pods || !services || pods->v6.has_value() != services->v6.has_value())
    return program.fail(Error(Code::kBadRequest,
                              "--pod-cidr and --service-cidr must both be IPV4 or IPV4,IPV6, and "
                              "--added-pod-cidr networks"),
                        2);
  if (pods->v6 && *mode != proxy::Mode::kNftables)
    return program.fail(Error(Code::kBadRequest, "dual stack needs --mode nftables"), 2);
  return serve(program, *mode, *pods, *services);
}
