// The packets of a cluster that the machine's own firewall must accept. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/range_list.h"
#include "services/common/host/node/pod_network/dns_ports.h"

namespace kubus::proxy {

enum class Hook : uint8_t { kInput, kForward };

struct ClusterTraffic {
  ip::ClusterRanges pods, services;
  std::string bridge = {};           // of this node's Pods; "": another plugin connects them
  std::set<uint16_t> ports = {};     // TCP ports of the node's components that Pods may use
  bool ipvs = false;                 // NodePorts pass the hook "input" before they are translated
  std::set<ip::Address> peers = {};  // the other nodes
  bool firewalld_policies = false;   // they may be added to a locked firewalld, which reloads it
  int dns_port = pod_network::kDnsPort;  // on which this node's DNS agent listens
  std::string wireguard = {};            // its interface; "": the cluster doesn't use it
  uint16_t wireguard_port = 0;
  std::string tunnel_address = {};  // of this node, if it is behind NAT
};

// Conditions for a firewall that matches neither connections nor interfaces; "": any.
struct PlainMatch {
  std::string source = {}, destination = {}, protocol = {}, ports = {};
  bool complete = true;  // false: without its other conditions, the rule would accept too much
};

// One rule's conditions, in each language.
struct Opening {
  ip::Family family;
  std::string iptables, nftables;
  PlainMatch plain;
};

std::vector<Opening> openings(const ClusterTraffic& traffic, Hook hook);

}  // namespace kubus::proxy
