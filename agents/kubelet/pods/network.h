// Names in a Pod's containers: host name, /etc/hosts, resolver. Pure, except for reading the node's
// own files.
#pragma once

#include <optional>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

// The cluster's resolver. server "" : there is none.
struct ClusterDns {
  std::string server, domain = "cluster.local";
};

// Reads the node's resolver from /etc/resolv.conf; if that is a local stub, which Pods can't reach,
// the servers behind it.
DnsConfig read_node_dns();

// Returns the resolver configuration by dnsPolicy and dnsConfig. nullopt: the runtime uses the
// node's file. Without a cluster resolver, ClusterFirst uses the node's.
std::optional<DnsConfig> dns_of(const Object& pod, const ClusterDns& cluster,
                                const DnsConfig& node);

// Returns the host name for the containers: up to 63 characters, 64 with setHostnameAsFQDN; "" on
// the node's network. kInvalid: the full name is too long.
Result<std::string> hostname_of(const Object& pod, const ClusterDns& cluster);

// Returns the content of /etc/hosts. `node_hosts`: the node's file, for Pods on its network.
std::string hosts_text(const Object& pod, const std::vector<std::string>& pod_ips,
                       const ClusterDns& cluster, const std::string& node_hosts);

}  // namespace kubus::kubelet
