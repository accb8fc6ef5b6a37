#include "agents/machine/setup/preflight.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "agents/machine/containerd/containerd.h"
#include "agents/machine/setup/system_checks.h"
#include "agents/machine/state/ranges.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/distribution.h"

namespace kubus::machine {
namespace {

constexpr uint64_t kMinFreeBytes = uint64_t{256} << 20;
// An existing cluster only writes its settings again. Its store has to run to free any space.
constexpr uint64_t kMinFreeBytesToRestart = uint64_t{1} << 20;

std::string store_reserve(const Layout& layout) {
  return layout.store() + "/tables/reserve";
}

bool has_free_bytes(const std::string& path, uint64_t bytes) {
  struct statvfs disk {};
  return ::statvfs(path.c_str(), &disk) != 0 || uint64_t{disk.f_bavail} * disk.f_frsize >= bytes;
}

void check_room(const Layout& layout, std::vector<Finding>* out) {
  if (exists(layout.config())) {
    if (!has_free_bytes(layout.dir, kMinFreeBytesToRestart) && !exists(store_reserve(layout)))
      out->push_back({"less than 1 MiB is free in " + layout.dir, "free some space"});
    return;
  }
  std::string parent = layout.dir;
  while (!exists(parent) && parent.size() > 1)
    parent = std::filesystem::path(parent).parent_path().string();
  if (!has_free_bytes(parent, kMinFreeBytes)) {
    out->push_back({"less than 256 MiB are free in " + parent,
                    "free some space, or choose another directory with --state"});
  }
}

void need_program(const char* name, const char* package, std::vector<Finding>* out) {
  if (!find_program(name).empty()) return;
  out->push_back({std::string(name) + " is not installed", how_to_install(package)});
}

bool kernel_has_filesystem(const std::string& name) {
  std::ifstream in("/proc/filesystems");
  for (std::string line; std::getline(in, line);) {
    if (line.size() >= name.size() && line.substr(line.size() - name.size()) == name) return true;
  }
  return false;
}

void check_node(std::vector<Finding>* out) {
  if (geteuid() != 0) {
    out->push_back(
        {"only root can run containers",
         "run `kubus up` as root, or `kubus up --no-node` to start a control plane only"});
  }
  need_program("containerd", "containerd", out);
  need_program("runc", "runc", out);
  need_program("ctr", "containerd", out);
  for (const char* plugin : {"bridge", "host-local", "portmap", "loopback"}) {
    if (!exists(agents::cni_plugins_folder() + "/" + plugin)) {
      out->push_back(
          {std::string("the CNI plugin ") + plugin + " is not in " + agents::cni_plugins_folder(),
           how_to_install("containernetworking-plugins")});
      break;
    }
  }
  if (!kernel_has_filesystem("overlay")) {
    out->push_back({"the kernel has no overlay file system", how_to_load_module("overlay")});
  }
}

void check_dual_stack(const ClusterConfig& config, std::vector<Finding>* out) {
  if (config.proxy_mode != "nftables") {
    out->push_back({"--proxy-mode " + config.proxy_mode + " doesn't support dual stack",
                    "run `kubus up` with --proxy-mode nftables"});
  }
  int disabled = 1;
  std::ifstream("/proc/sys/net/ipv6/conf/default/disable_ipv6") >> disabled;
  if (disabled != 0) {
    out->push_back({"the cluster has dual stack, but IPv6 is disabled",
                    "sysctl net.ipv6.conf.all.disable_ipv6=0, then run `kubus up`"});
  }
}

}  // namespace

void load_kernel_modules(const ClusterConfig& config) {
  std::string modprobe = find_program("modprobe");
  if (config.node.empty() || geteuid() != 0 || modprobe.empty()) return;
  auto load = [&](const char* name) { (void)kubus::run_program({modprobe, name}); };
  if (config.runtime_endpoint.empty() && !kernel_has_filesystem("overlay")) load("overlay");
  if (!exists("/proc/sys/net/bridge/bridge-nf-call-iptables")) load("br_netfilter");
  if (config.proxy_mode == "ipvs" && !exists("/proc/net/ip_vs")) load("ip_vs");
}

void make_room_to_start(const Layout& layout) {
  if (!has_free_bytes(layout.dir, kMinFreeBytesToRestart)) ::unlink(store_reserve(layout).c_str());
}

std::vector<Finding> check_machine(const ClusterConfig& config, const Layout& layout) {
  std::vector<Finding> out;
  need_program("nats-server", "nats-server", &out);
  for (const char* own : {"kubus-store", "kubus-gateway", "kubus-scheduler"}) {
    if (find_program(own).empty()) {
      out.push_back({std::string(own) + " is missing beside this program",
                     "run compose/build release programs, or install the package again"});
    }
  }
  if (!config.node.empty() && config.runtime_endpoint.empty()) check_node(&out);
  if (!config.node.empty() && config.proxy_mode == "ipvs" && !exists("/proc/net/ip_vs")) {
    out.push_back({"--proxy-mode ipvs needs the kernel module ip_vs, which isn't loaded",
                   "use --proxy-mode nftables, or " + how_to_load_module("ip_vs")});
  }
  if (!config.node.empty() && is_dual_stack(config.pod_cidr)) check_dual_stack(config, &out);
  if (config.ingress) need_program("haproxy", "haproxy", &out);
  check_room(layout, &out);
  // An existing cluster starts all the same: its control plane may serve other nodes.
  if (!exists(layout.config())) {
    for (Finding& obstacle : check_kernel(config).obstacles) out.push_back(std::move(obstacle));
  }
  return out;
}

}  // namespace kubus::machine
