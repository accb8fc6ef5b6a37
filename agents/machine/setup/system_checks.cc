#include "agents/machine/setup/system_checks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <sstream>

#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/kernel.h"

namespace kubus::machine {
namespace {

// The ports of the bus, upgrades, members and images are the usual ones unless those were taken.
std::vector<std::string> ports_for_machines(const ClusterConfig& config) {
  constexpr uint16_t kFirstBusPort = 4223, kLastBusPort = 4227, kImagesPort = 10270;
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
  add(kImagesPort);
  return out;
}

// Whether other computers may connect is the administrator's decision.
void check_firewalld(const ClusterConfig& config, std::vector<Finding>* out) {
  if (::geteuid() != 0 || !exists("/run/firewalld")) return;
  auto listed = output_of_program({find_program("firewall-cmd"), "--list-ports"});
  if (!listed) return;
  auto need = [&](std::vector<std::string> ports, const char* purpose) {
    std::istringstream open(*listed);
    for (std::string port; open >> port;) std::erase(ports, port);
    if (ports.empty()) return;
    out->push_back({fmt::format("firewalld's default zone doesn't list the ports for {}", purpose),
                    fmt::format("if you need them, run `firewall-cmd --permanent --add-port={} && "
                                "firewall-cmd --reload`",
                                fmt::join(ports, " --add-port="))});
  };
  need(ports_for_machines(config), "other machines of the cluster");
  if (config.ingress) {
    need({fmt::format("{}/tcp", config.ingress_http_port),
          fmt::format("{}/tcp", config.ingress_https_port)},
         "Ingresses");
  }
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
                          .vxlan = connects_machines(config)}))
    lacks.push_back(std::move(lack));
  for (const KernelLack& lack : lacks)
    (lack.stops_pods ? out.obstacles : out.warnings).push_back({lack.what, lack.remedy});
  return out;
}

SystemFindings check_system(const ClusterConfig& config, const std::string& root) {
  SystemFindings out = check_kernel(config, root);
  check_firewalld(config, &out.warnings);
  check_selinux(config, &out.warnings);
  return out;
}

}  // namespace kubus::machine
