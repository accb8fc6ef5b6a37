// The sandbox and container configurations for the runtime. Pure.
#pragma once

#include <map>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/devices/device_grant.h"
#include "agents/kubelet/node/huge_pages.h"
#include "agents/kubelet/pods/environment.h"
#include "agents/kubelet/pods/network.h"
#include "agents/kubelet/pods/plan.h"
#include "agents/kubelet/pods/references.h"

namespace kubus::kubelet {

struct ImageOptions {
  std::vector<std::string> mirrors;  // of the runtime, as "REGISTRY=URL"; REGISTRY can be "*"
  bool share_private = false;  // all Pods may use the images that one has pulled with a secret
  // containerd's hosts.toml files, and the host that kubus-images has written for them. "": unused.
  std::string registries_dir = {}, imported_host_file = {};
};

struct SysctlOptions {
  std::vector<std::string> allowed_unsafe = {};  // names, or their beginnings and "*"
  bool low_ports = false;  // users other than root may listen below 1024 in a Pod's own network
};

struct Identity {
  std::string cluster, node, address;
  std::string state_dir;  // "" : no files on disk, neither volumes nor logs
  ClusterDns dns = {};
  DnsConfig node_dns = {};
  int64_t memory_bytes = 0;  // of the node
  int64_t allocatable_cpu_milli = 0, allocatable_memory_bytes = 0;
  HugePages huge_pages = {};
  std::string ipv6_address = {};  // of the node; "" : none
  bool may_mount = false;         // Secrets and tokens get a tmpfs, and claims a view in pod_dir()
  std::string runtime_socket = {};
  std::string log_root = {};  // see PublicLogs
  ImageOptions images = {};
  int max_pods = 0;
  bool trial =
      false;  // Pods get nothing of the machine or of other servers: see refusal_in_trial()
  SysctlOptions sysctls = {};

  // Labels of everything that this kubelet creates in the runtime, and of nothing else.
  Labels labels() const { return {{kCluster, cluster}, {kNode, node}}; }
  bool on_disk() const { return !state_dir.empty(); }
  std::string pod_dir(const std::string& uid) const { return state_dir + "/pods/" + uid; }
  std::string log_dir(const std::string& uid) const { return pod_dir(uid) + "/logs"; }
  std::string volumes_dir(const std::string& uid) const { return pod_dir(uid) + "/volumes"; }
  std::string devices_dir(const std::string& uid) const { return pod_dir(uid) + "/volumeDevices"; }
  // The emptyDirs of Pods that have ended, while they are being deleted.
  std::string trash_dir() const { return state_dir + "/trash"; }
  std::string hosts_path(const std::string& uid) const { return pod_dir(uid) + "/hosts"; }
};

// Appends the ports of the container that have a hostPort.
void add_host_ports(const core::v1::Container& container, std::vector<PortMapping>* out);
SandboxConfig sandbox_config(const Object& pod, const Identity& identity, uint32_t attempt);

// kInvalid, kNotFound: the container can't be created as specified, with the reason.
struct ContainerInput {
  const Object& pod;
  std::string name;
  Image image;
  uint32_t attempt = 0;
  int streak = 0;
  const PodFacts& facts;
  const Lookup& lookup;
  const std::map<std::string, std::string>& volumes;  // host path by volume name
  const Environment& links;                           // of Services
  const DeviceGrant* devices = nullptr;               // null: none
  std::string target;  // the container in the runtime whose process namespace it joins; "" : none
};
Result<ContainerConfig> container_config(const ContainerInput& input, const Identity& identity);
// The file that is mounted as the container's termination log.
std::string termination_path(const Identity& identity, const std::string& uid,
                             const std::string& container, uint32_t attempt);

}  // namespace kubus::kubelet
