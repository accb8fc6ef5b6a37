// The cluster's other machines, as this one's kernel sees them. These functions block.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "schemas/lib/base/ip.h"

namespace kubus::agents {

// The protocol of the network agent's routes.
inline constexpr uint8_t kRoutesOfNodes = 107;
// The protocol of its routes to guests, which aren't probed: a living one needn't answer.
inline constexpr uint8_t kRoutesOfGuests = 108;
// Proxies refuse connections to this TCP port of their bridge before any firewall can drop them.
inline constexpr uint16_t kProbePort = 9;

enum class ProbeAnswer : uint8_t {
  kNone,
  kPresent,  // it has refused or accepted the connection
  kNotSent,  // a fault of this machine
};

// Returns the Pod ranges of single nodes to which a network agent has added a route.
std::set<ip::Range> routed_node_ranges();

// Begins a connection to kProbePort of each address, and waits for all answers or the timeout.
std::map<ip::Address, ProbeAnswer> probe(const std::set<ip::Address>& addresses,
                                         std::chrono::milliseconds timeout);

// Sends one IP packet with this TCP segment, and with a source address that needn't be this
// machine's. One that the kernel refuses is lost.
void send_segment(const ip::Address& from, const ip::Address& to,
                  const std::vector<uint8_t>& segment);

}  // namespace kubus::agents
