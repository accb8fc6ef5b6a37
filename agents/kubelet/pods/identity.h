// The node as its Pods need it: names, addresses, size, options and directories.
#pragma once

#include <string>
#include <vector>

#include "agents/kubelet/devices/huge_pages.h"
#include "agents/kubelet/pods/model.h"
#include "agents/kubelet/pods/network.h"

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
  // Pods get nothing of the machine or of other servers: see refusal_in_trial().
  bool trial = false;
  bool old_crun = false;  // it is the default handler: see old_crun.h
  SysctlOptions sysctls = {};
  std::vector<int> reserved_ports = {};  // the TCP ports of Kubus on this machine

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

}  // namespace kubus::kubelet
