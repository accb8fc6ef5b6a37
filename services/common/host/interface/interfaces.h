// Reads the addresses and settings of this machine's network interfaces.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/ip.h"

namespace kubus::agents {

struct InterfaceAddress {
  std::string interface;
  ip::Address address;
  ip::Range network;
  bool alone() const { return network.first == network.last; }
};

// Returns all addresses except the link-local ones of IPv6.
std::vector<InterfaceAddress> interface_addresses();

// Returns the MTU of the interface with this address; nullopt for loopback, and if there is none.
std::optional<int> mtu_at(const std::string& address);

// Returns the lowest IPv6 address of the interface with this address, not counting temporary,
// deprecated and link-local ones; "" if there is none.
std::string ipv6_address_beside(const std::string& address);

}  // namespace kubus::agents
