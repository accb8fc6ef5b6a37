// The sockets on which programs of this machine wait for clients.
#pragma once

#include <istream>
#include <string>
#include <vector>

#include "schemas/lib/base/ip.h"

namespace kubus::sockets {

struct Listener {
  ip::Address address;  // with the number 0: all addresses
  int port = 0;
  std::string protocol;  // "TCP" or "UDP"
};

// Reads a table such as /proc/net/tcp or /proc/net/udp6. `protocol`: "TCP" or "UDP". Skips
// connected sockets and malformed lines. IPv4 addresses in IPv6 sockets are returned as IPv4.
std::vector<Listener> parse_listeners(std::istream& table, const std::string& protocol);
// Returns the TCP and UDP sockets that wait for clients in this machine's network namespace.
std::vector<Listener> own_listeners();

}  // namespace kubus::sockets
