#include "agents/machine/setup/leftovers.h"

#include <filesystem>
#include <vector>

#include "agents/machine/containerd/containerd.h"
#include "agents/machine/containerd/leftovers.h"
#include "agents/machine/setup/dns_stand_in.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/setup/trial_network.h"
#include "agents/machine/setup/usual_paths.h"
#include "agents/machine/state/ranges.h"
#include "agents/machine/state/trial.h"
#include "services/common/host/node/containers/pod_directories.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine {
namespace {

// Runs a program to its end. `doing`: what fails if it fails.
Status run_remover(const std::string& name, std::vector<std::string> words, const char* doing) {
  words.insert(words.begin(), find_program(name));
  auto ended = run_program(words, Capture::kNothing);
  if (!ended) return ended.error();
  if (ended->succeeded()) return {};
  return Error(Code::kInternal, std::string("cannot ") + doing + "; see above");
}

Status remove_network(const ClusterConfig& config, const Layout& layout) {
  Status rules = run_remover("kubus-proxy", {"--remove", config.name, "--id", layout.id()},
                             "remove the nftables rules of Services");
  Status address = stop_dns_stand_in(layout);
  if (address)
    address = run_remover("kubus-dns", {"--remove", "--interface", layout.dns_interface()},
                          "remove the address of the cluster's DNS");
  Status routes = run_remover("kubus-network",
                              {"--remove", "--interface", layout.vxlan_interface(), "--pod-cidr",
                               config.pod_cidr, "--added-pod-cidr", read_added_ranges(layout)},
                              "remove the routes to other machines' Pods");
  if (!rules) return rules;
  return address ? routes : address;
}

// Only when no container is left: without the guard their packets would leave unencrypted.
Status remove_wireguard(const ClusterConfig& config, const Layout& layout) {
  if (config.wireguard_port == 0) return {};
  Status tunnel =
      run_remover("kubus-network",
                  {"--remove", "--interface", layout.vxlan_interface(), "--pod-cidr",
                   config.pod_cidr, "--wireguard-interface", layout.wireguard_interface()},
                  "remove the WireGuard tunnel");
  return tunnel ? drop_tunnel_address(layout) : tunnel;
}

// Deleting the state directory must not reach the files of local volumes elsewhere. Containers that
// keep running have mounts of their own.
Status unmount_claims(const Layout& layout) {
  std::error_code code;
  for (const auto& pod : std::filesystem::directory_iterator(layout.kubelet() + "/pods", code)) {
    std::string dir = pod.path() / "volumes" / containers::kLocalVolumesDirectory;
    if (Status s = unmount_below(dir); !s) return s;
    // A backup agent would take an empty mount point for the volume.
    if (Status s = remove_outside_mounts(dir); !s) return s;
  }
  return {};
}

// The kubelet and its CSI drivers mount only in these folders. What is mounted elsewhere in the
// kubelet's directory is an administrator's disk.
Status unmount_volumes_of_pods(const Layout& layout) {
  Status out;
  for (const char* folder : {"/pods", "/mounts", "/plugins", "/trash"}) {
    Status s = agents::unmount_entries_of(layout.kubelet() + folder);
    if (out) out = s;
  }
  return out;
}

Status stop_containers(const ClusterConfig& config, const Layout& layout) {
  if (Status s = stop_haproxy(layout); !s) return s;
  if (!config.runtime_endpoint.empty()) {
    Status claims = unmount_claims(layout), paths = give_up_usual_paths(layout);
    return claims ? paths : claims;
  }
  if (Status s = agents::remove_leftovers(layout.containerd(), config.name); !s) return s;
  agents::remove_pod_cgroups(layout.kubelet() + "/pods");
  if (Status s = give_up_usual_paths(layout); !s) return s;
  return unmount_volumes_of_pods(layout);
}

}  // namespace

Status stop_node(const ClusterConfig& config, const Layout& layout) {
  if (config.node.empty()) return {};
  if (Status s = is_trial(layout) ? leave_trial_network(layout) : Status(); !s) return s;
  // Containers end first, because they must not outlive their NetworkPolicies.
  Status containers = stop_containers(config, layout), network = remove_network(config, layout);
  if (containers) containers = remove_wireguard(config, layout);
  if (containers) containers = unmount_below(pool::pool_mount_point(layout.kubelet()));
  return network ? containers : network;
}

Status leave_ingress(const Layout& layout) {
  if (!exists(layout.ingress())) return {};
  return run_remover("kubus-ingress", {"--leave", "--state", layout.ingress()},
                     "send visitors to other machines");
}

Status stop_haproxy(const Layout& layout) {
  if (!exists(layout.ingress())) return {};
  return run_remover("kubus-ingress", {"--remove", "--state", layout.ingress()},
                     "stop the haproxy of Ingresses");
}

}  // namespace kubus::machine
