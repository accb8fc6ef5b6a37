#include "agents/network/netlink/netlink.h"
#include "agents/network/network.h"
#include "agents/network/wireguard/guard.h"
#include "agents/network/wireguard/interface.h"
#include "bus/host/program.h"
#include "bus/kit/background.h"
#include "services/common/host/node/synced_kept_file.h"

namespace {

using namespace kubus;

constexpr uintmax_t kMaxKept = 1 << 24;

void keep(const bus::Ports& ports, const std::string& path, std::string text) {
  kit::run_in_background(ports, "keep", [=, text = std::move(text)] {
    return agents::write_synced_kept_file(path, text);
  });
}

std::string kept_path(const OptionValues& given) {
  return given.text("state") + "/nodes";
}

network::Machines kept_machines(const OptionValues& given) {
  auto kept = agents::read_kept_file(kept_path(given), kMaxKept);
  return kept ? network::machines_from(*kept) : network::Machines();
}

Status remove_wireguard(const OptionValues& given) {
  const std::string& name = given.text("wireguard-interface");
  return name.empty() ? Status() : network::WireguardInterface(name).remove();
}

Result<network::PrivateNetwork> private_network_of(const OptionValues& given,
                                                   const ip::ClusterRanges& pods) {
  auto services = ip::parse_cluster_ranges(given.text("service-cidr"));
  auto address = ip::parse_address(given.text("tunnel-address"));
  if (given.text("wireguard-interface").empty() || !services ||
      services->v6.has_value() != pods.v6.has_value())
    return Error(Code::kBadRequest,
                 "--wireguard-port needs --wireguard-interface, and --service-cidr with the "
                 "families of --pod-cidr");
  if (given.has("tunnel-address") && !(address && pod_network::tunnel_range().contains(*address)))
    return Error(Code::kBadRequest,
                 "--tunnel-address must be in " + ip::cidr_of(pod_network::tunnel_range()));
  return network::PrivateNetwork{given.text("wireguard-interface"),
                                 static_cast<uint16_t>(given.number("wireguard-port")), *services,
                                 given.text("bridge"), address};
}

int guard(const bus::HostProgram& program, const network::Cluster& cluster) {
  if (!cluster.wireguard)
    return program.fail(Error(Code::kBadRequest, "--guard needs --wireguard-port"), 2);
  Status s = network::WireguardInterface(cluster.wireguard->device)
                 .ensure_guard(network::guard_commands(cluster, kept_machines(program.values())));
  return s ? 0 : program.fail(s.error());
}

int serve(const bus::HostProgram& program, const network::Cluster& cluster) {
  const bus::Credentials& credentials = program.credentials();
  const OptionValues& given = program.values();
  std::string path = kept_path(given);
  std::optional<network::WireguardInterface> device;
  if (cluster.wireguard) {
    device.emplace(cluster.wireguard->device, given.text("state") + "/wireguard.key",
                   cluster.wireguard->port);
  } else if (Status s = remove_wireguard(given); !s) {
    return program.fail(s.error());
  }
  bus::Host host(program.host_options());
  auto kernel = network::Netlink::open(cluster);
  if (!kernel) return program.fail(kernel.error());
  if (Status s = (*kernel)->watch(host.loop()); !s) return program.fail(s.error());
  const std::string blocked_path = given.text("state") + "/blocked";
  auto was_blocked = agents::read_kept_file(blocked_path, kMaxKept);
  network::Network network(
      host.ports(), **kernel,
      {.client = {.cluster = ClusterName(credentials.cluster), .actor = Actor(credentials.actor)},
       .cluster = cluster,
       .kept = kept_machines(given),
       .keep = [ports = host.ports(),
                path](const network::Machines& now) { keep(ports, path, network::to_text(now)); },
       .device = device ? &*device : nullptr,
       .was_blocked = was_blocked && *was_blocked == "yes",
       .keep_blocked = [ports = host.ports(), blocked_path](
                           bool blocked) { keep(ports, blocked_path, blocked ? "yes" : "no"); }});
  return host.run();
}

int remove(const bus::HostProgram& program, const network::Cluster& cluster) {
  Status tunnel = remove_wireguard(program.values());
  auto kernel = network::Netlink::open(cluster);
  Status removed = kernel ? network::carry_out({}, **kernel) : Status(kernel.error());
  if (removed) removed = tunnel;
  return removed ? 0 : program.fail(removed.error());
}

}  // namespace

int main(int argc, char** argv) {
  bus::HostProgram program("kubus-network", "Connects the Pods of this machine with all others");
  program.credentials_are_optional();
  program.options.text("node", "NAME", "Name of this machine's Node");
  program.options.text("state", "DIR", "Directory for the last known Nodes");
  program.options
      .text("interface", "NAME",
            "VXLAN interface for machines on other segments; created if necessary")
      .require();
  program.options.text("pod-cidr", "CIDR", "Address ranges of all Pods, IPV4 or IPV4,IPV6")
      .require();
  program.options.text("added-pod-cidr", "LIST", "Further ranges of Pods, separated by commas", "");
  program.options.flag("vxlan-only",
                       "Use VXLAN on the same segment, too: for networks that drop packets with "
                       "addresses of Pods");
  program.options.text("wireguard-interface", "NAME",
                       "WireGuard interface; it is removed without --wireguard-port", "");
  program.options.number("wireguard-port", "PORT", "Use nothing but WireGuard, on this UDP port")
      .range(1, UINT16_MAX);
  program.options.text("service-cidr", "CIDR", "With WireGuard: address ranges of Services");
  program.options.text("bridge", "NAME", "With WireGuard: interface of this machine's Pods", "");
  program.options.text("tunnel-address", "ADDRESS", "Address of this node, which is behind NAT");
  program.options.flag("guard", "Block the packets of Pods outside of WireGuard, then exit");
  program.options.flag("remove", "Remove the interfaces, rules and routes, then exit");
  if (auto end = program.parse(argc, argv)) return *end;
  const OptionValues& given = program.values();
  auto pods = ip::parse_cluster_ranges(given.text("pod-cidr"), given.text("added-pod-cidr"));
  if (!pods)
    return program.fail(
        Error(Code::kBadRequest,
              "--pod-cidr must be IPV4 or IPV4,IPV6, and --added-pod-cidr networks"),
        2);
  network::Cluster cluster{"", given.text("interface"), *pods};
  if (given.flag("remove")) return remove(program, cluster);
  for (std::string_view name : {"credentials", "node", "state"}) {
    if (!given.has(name) && !(name == "credentials" && given.flag("guard")))
      return program.fail(Error(Code::kBadRequest, "--" + std::string(name) + " is required"), 2);
  }
  cluster.node = given.text("node");
  cluster.vxlan_only = given.flag("vxlan-only");
  if (given.has("wireguard-port")) {
    auto wireguard = private_network_of(given, *pods);
    if (!wireguard) return program.fail(wireguard.error(), 2);
    cluster.wireguard = *wireguard;
  }
  if (given.flag("guard")) return guard(program, cluster);
  return serve(program, cluster);
}
