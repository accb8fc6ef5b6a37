// A private containerd below a directory of its own: its configuration, its network, and its
// removal.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

// The image of sandboxes. It must be imported before the first Pod starts: compose/images builds
// it, the kubelet imports it.
constexpr const char* kPauseImage = "kubus.local/pause:1";

// Where CNI plugins that are installed as Pods write their configuration and programs.
constexpr const char* kPluginConfigurations = "/etc/cni/net.d";
constexpr const char* kPluginPrograms = "/opt/cni/bin";

constexpr int kEthernetMtu = 1500;

struct PodNetwork {
  bool built_in = true;
  int mtu = kEthernetMtu;           // it changes only while the Pods' bridge doesn't exist
  std::string service_ranges = {};  // one for each family, separated by a comma
  bool without_nftables = false;    // the kernel may lack it, and so the proxy's masquerading
};

// Writes config.toml below `dir`, replacing an earlier one. For the built-in network, also its CNI
// template; it comes up when the kubelet reports the addresses of its node's Pods. Otherwise
// containerd waits for the configuration of another plugin; the usual ones are linked for it.
// `handler` runs the Pods without a RuntimeClass, unless a drop-in file names another or configures
// runc.
Status prepare_containerd(const std::string& dir, const PodNetwork& network = {},
                          const std::string& handler = "runc");
// Returns the handler that config.toml has for these Pods.
std::string default_handler(const std::string& dir);

// The CNI plugins of the bundle, or those of Debian.
std::string cni_plugins_folder();
// The name of the bridge that connects the Pods; up to 15 characters.
std::string bridge_name(const std::string& dir);
std::string containerd_socket(const std::string& dir);
// The directory with the root file systems and namespaces of running containers.
std::string containerd_state(const std::string& dir);
std::vector<std::string> containerd_command(const std::string& dir);

// Kills every container and shim that this containerd started, unmounts everything below `dir`, and
// removes its network namespaces, its bridge and its NAT rules. Call it only after containerd
// itself has stopped. Keeps images and configuration. Idempotent.
Status remove_leftovers(const std::string& dir, const std::string& cluster);

}  // namespace kubus::agents
