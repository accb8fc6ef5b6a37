#include "agents/machine/setup/private_network.h"

#include <net/if.h>

#include <csignal>
#include <utility>

#include "agents/machine/state/usual_ports.h"
#include "agents/machine/supervisor/supervisor.h"
#include "services/common/host/interface/addresses.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/distribution.h"

namespace kubus::machine {
namespace {

std::string nat_interface(const Layout& layout) {
  return "nat-" + layout.id();
}

bool interface_has_port(const Layout& layout, uint16_t port) {
  if (::if_nametoindex(layout.wireguard_interface().c_str()) == 0) return false;
  auto shown =
      output_of_program({find_program("wg"), "show", layout.wireguard_interface(), "listen-port"});
  return shown && *shown == std::to_string(port);
}

}  // namespace

bool uses_wireguard(const ClusterConfig& config) {
  return config.network == pod_network::kWireguardNetwork;
}

void set_wireguard(bool on, ClusterConfig* config) {
  if (on == uses_wireguard(*config)) return;
  if (on) {
    config->plain_network = std::exchange(config->network, pod_network::kWireguardNetwork);
  } else {
    config->network = std::exchange(config->plain_network, "") == "vxlan" ? "vxlan" : "auto";
  }
}

std::string wireguard_lack(const ClusterConfig& config) {
  if (config.node.empty()) return "";
  if (config.network == "none") return "it has --network none";
  if (find_program("wg").empty())
    return "wg is not installed; " + how_to_install("wireguard-tools");
  bool userspace = !find_program("wireguard-go").empty();
  if (exists("/sys/module/wireguard") || (userspace && exists("/dev/net/tun")) ||
      output_of_program({find_program("modprobe"), "-n", "wireguard"}))
    return "";
  if (userspace) return "it has neither the kernel module wireguard nor /dev/net/tun";
  return "it has neither the kernel module wireguard nor wireguard-go; " +
         how_to_install("wireguard-go");
}

std::string wireguard_support(const ClusterConfig& config) {
  std::string lack = wireguard_lack(config);
  return lack.empty() ? pod_network::kHasWireguard : lack;
}

std::string guest_network_lack(const ClusterConfig& config) {
  if (config.network == "none" || config.network == "vxlan") return "--network " + config.network;
  return config.proxy_mode == "ipvs" ? "--proxy-mode ipvs" : "";
}

Status choose_wireguard_port(const Layout& layout, ClusterConfig* config) {
  constexpr int kTries = 100;
  if (!uses_wireguard(*config) || config->node.empty()) return {};
  int first = config->wireguard_port != 0 ? config->wireguard_port : kUsualWireguardPort;
  for (int next = first; next < first + kTries && next <= UINT16_MAX; ++next) {
    auto port = static_cast<uint16_t>(next);
    if (!is_free_udp_port(port) && !interface_has_port(layout, port)) continue;
    config->wireguard_port = port;
    return {};
  }
  return Error(Code::kConflict, "no free UDP port for WireGuard; choose one with --wireguard-port");
}

Status hold_tunnel_address(const ClusterConfig& config, const Layout& layout) {
  if (!config.behind_nat) return {};
  return agents::hold_addresses(nat_interface(layout), {config.address});
}

Status drop_tunnel_address(const Layout& layout) {
  return agents::hold_addresses(nat_interface(layout), {});
}

Status adopt_pod_network(const Layout& layout, const Object& cluster) {
  auto wanted = cluster.annotation(pod_network::kPodNetworkAnnotation);
  bool on = wanted == pod_network::kWireguardNetwork;
  if (!on && wanted != pod_network::kPlainNetwork) return {};
  auto config = read_config(layout);
  if (!config) return config.error();
  // A restored backup can bring either of these; such a machine has no other way.
  if (on == uses_wireguard(*config) || config->network == "none" || config->behind_nat) return {};
  set_wireguard(on, &*config);
  if (Status s = choose_wireguard_port(layout, &*config); !s) return s;
  if (Status s = write_config(layout, *config); !s) return s;
  signal_supervisor(layout.lock(), SIGHUP);
  return {};
}

}  // namespace kubus::machine
