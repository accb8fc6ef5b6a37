// The sockets on which programs of this machine wait for clients. Pure.
#pragma once

#include <istream>
#include <string>
#include <vector>

#include "schemas/lib/base/ip.h"
#include "services/common/kinds/balancing/node_addresses.h"

namespace kubus::proxy {

struct Listener {
  ip::Address address;  // with the number 0: all addresses
  balancing::Port port;
};

// Reads a table such as /proc/net/tcp or /proc/net/udp6. `protocol`: "TCP" or "UDP". Skips
// connected sockets and malformed lines. IPv4 addresses in IPv6 sockets are returned as IPv4.
std::vector<Listener> parse_listeners(std::istream& table, const std::string& protocol);

}  // namespace kubus::proxy
