// Enforces NetworkPolicies with the kernel's nftables, in the process of the proxy.
#pragma once

#include <memory>
#include <string>

#include "agents/proxy/nft/nftables.h"
#include "agents/proxy/policy/enforcer.h"
#include "bus/host/host.h"
#include "services/common/host/node/latest_write.h"

namespace kubus::proxy {

struct PoliciesOptions {
  std::string node;
  std::string services_table;  // name of the table for Services: that for policies adds "-policy"
  std::string bridge;          // of this node's Pods; "" : none
  std::string ipv6_pods = {};  // as in Surroundings
  std::string services = {};   // the cluster's IPv4 range of Services
  std::optional<IngressController> ingress = {};
  InternalRanges internal = {};
  std::string state;               // directory for a copy of the rules
  std::string kubelet_state = {};  // "" : only the store knows the addresses of Pods
  std::string enforced_file = {};  // see pod_network::enforced_pods_file(); "" : none
};

class Policies {
 public:
  // Writes the kept rules first, unless the kernel has the table: then its own are newer.
  Policies(bus::Host& host, const bus::Credentials& credentials, const PoliciesOptions& options);

 private:
  Nftables nftables_;
  agents::LatestWrite copies_;
  std::unique_ptr<Enforcer> enforcer_;
};

// Removes the rules from the kernel, and the file that reports them.
Status remove_policies(const std::string& services_table, const std::string& enforced_file);

}  // namespace kubus::proxy
