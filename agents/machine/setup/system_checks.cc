#include "agents/machine/setup/system_checks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <cstdlib>
#include <sstream>

#include "agents/machine/containerd/oci_runtimes.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/state/usual_ports.h"
#include "bus/nats/tickets.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/kernel.h"

namespace kubus::machine {
namespace {

constexpr uint16_t kFirstBusPort = 4223, kLastBusPort = 4226;

// The ports of the bus, upgrades, members and images are the usual ones unless those were taken.
std::vector<std::string> ports_for_machines(const ClusterConfig& config) {
  std::vector<std::string> out;
  auto add = [&](uint16_t port) {
    if (port != 0) out.push_back(fmt::format("{}/tcp", port));
  };
  if (!config.joined()) {
    add(config.api_port);
    out.push_back(fmt::format("{}-{}/tcp", kFirstBusPort, kLastBusPort));
    if (config.nodes_port < kFirstBusPort || config.nodes_port > kLastBusPort)
      add(config.nodes_port);
  }
  if (config.node.empty()) return out;
  add(config.stream_port);
  add(kUsualImagesPort);
  return out;
}

// Both are like "4223/tcp" or "4223-4226/tcp".
bool covers(const std::string& open, const std::string& needed) {
  auto range = [](const std::string& text) {
    char* end = nullptr;
    int64_t first = std::strtol(text.c_str(), &end, 10);
    return std::pair<int64_t, int64_t>(first,
                                       *end == '-' ? std::strtol(end + 1, nullptr, 10) : first);
  };
  return open.ends_with("/tcp") && range(open).first <= range(needed).first &&
         range(needed).second <= range(open).second;
}

// Whether other computers may connect is the administrator's decision.
void check_firewalld(const ClusterConfig& config, std::vector<Finding>* out) {
  if (::geteuid() != 0 || !exists("/run/firewalld")) return;
  auto listed = output_of_program({find_program("firewall-cmd"), "--list-ports"});
  if (!listed) return;
  // `useful` is in the advice, but no reason for it.
  auto need = [&](std::vector<std::string> ports, const char* purpose, uint16_t useful = 0) {
    std::istringstream open(*listed);
    for (std::string port; open >> port;)
      std::erase_if(ports, [&](const std::string& needed) { return covers(port, needed); });
    if (ports.empty()) return;
    if (useful != 0) ports.push_back(fmt::format("{}/tcp", useful));
    out->push_back({fmt::format("firewalld's default zone doesn't list the ports for {}", purpose),
                    fmt::format("if you need them, run `firewall-cmd --permanent --add-port={} && "
                                "firewall-cmd --reload`",
                                fmt::join(ports, " --add-port="))});
  };
  uint16_t tickets = bus::ticket_port(config.nodes_port != 0 ? config.nodes_port : kFirstBusPort);
  need(ports_for_machines(config), "other machines of the cluster", config.joined() ? 0 : tickets);
  if (config.ingress) {
    need({fmt::format("{}/tcp", config.ingress_http_port),
          fmt::format("{}/tcp", config.ingress_https_port)},
         "Ingresses");
  }
}

// Machines that don't hear each other would all hold the address.
void check_keepalived(const ClusterConfig& config, std::vector<Finding>* out) {
  if (!config.ingress || config.ingress_address.empty()) return;
  if (find_program("keepalived").empty())
    out->push_back({"keepalived isn't installed, so this machine can't hold --ingress-address",
                    "install the package keepalived"});
  if (::geteuid() != 0 || !exists("/run/firewalld")) return;
  auto listed = output_of_program({find_program("firewall-cmd"), "--list-protocols"});
  if (listed && listed->find("vrrp") == listed->npos)
    out->push_back({"firewalld's default zone doesn't list VRRP, which --ingress-address needs",
                    "run `firewall-cmd --permanent --add-protocol=vrrp && firewall-cmd --reload`"});
}

void check_selinux(const ClusterConfig& config, std::vector<Finding>* out) {
  if (config.node.empty() || !config.runtime_endpoint.empty()) return;
  if (read_or_empty("/sys/fs/selinux/enforce") != "1") return;
  out->push_back(
      {"SELinux is enforcing, but Pods get no labels that would confine them",
       "if the service or a Pod doesn't start, `journalctl --grep denied` shows what "
       "the policy has refused; `KUBUS_SERVICE=off kubus up` runs in your login's context"});
}

}  // namespace

SystemFindings check_kernel(const ClusterConfig& config, const std::string& root) {
  SystemFindings out;
  if (config.node.empty()) return out;
  const bool own_runtime = config.runtime_endpoint.empty();
  std::vector<KernelLack> lacks = check_cgroups(root);
  // Another runtime may see other cgroups, or work without them.
  if (!own_runtime) std::erase_if(lacks, [](const KernelLack& lack) { return lack.stops_pods; });
  for (KernelLack& lack : check_network({.bridge = own_runtime && config.network != "none",
                          .nftables = true,
                          .vxlan = connects_machines(config) && !uses_wireguard(config)}))
    lacks.push_back(std::move(lack));
  if (std::string lack = uses_wireguard(config) ? wireguard_lack(config) : ""; !lack.empty())
    lacks.push_back({"this machine can't use WireGuard", lack, true});
  if (config.ingress && config.ingress_ipv6 && !exists("/proc/net/if_inet6"))
    lacks.push_back({"the kernel has no IPv6, which --ingress-ipv6 needs",
                     "boot without ipv6.disable=1, or set `--ingress-ipv6 off`", false});
  for (const KernelLack& lack : lacks)
    (lack.stops_pods ? out.obstacles : out.warnings).push_back({lack.what, lack.remedy});
  return out;
}

std::optional<Finding> check_runc_version(std::string_view version) {
  if (!agents::runc_lacks_fixes(version)) return std::nullopt;
  version.remove_prefix(std::string_view("runc version ").size());
  std::string_view name = take_until(&version, '\n');
  return Finding{fmt::format("runc {} lets containers escape to the machine (CVE-2025-31133, "
                             "CVE-2025-52565, CVE-2025-52881), unless its package has their fixes",
                             printable(name)),
                 "install runc 1.2.8, 1.3.3 or later, or Kubus' archive, which has its own"};
}

SystemFindings check_system(const ClusterConfig& config, const std::string& root) {
  SystemFindings out = check_kernel(config, root);
  check_firewalld(config, &out.warnings);
  check_keepalived(config, &out.warnings);
  check_selinux(config, &out.warnings);
  return out;
}

}  // namespace kubus::machine
