// Reads and changes where a main file makes haproxy listen.
#pragma once

#include <cstdint>
#include <set>
#include <string>

namespace kubus::ingress {

struct Listening {
  std::string address, shared_address;  // as in Settings
  std::set<uint16_t> ports;
};
// Reads the main file in haproxy's directory. Without one, all fields are empty.
Listening read_listening(const std::string& directory);

// Returns the text for a haproxy that listens on Unix sockets in its directory.
std::string on_unix_sockets(const std::string& text);

// Returns the text without the frontends of Gateways whose ports another program uses now. If there
// are any, it has another id.
std::string without_busy_ports(const std::string& text);

}  // namespace kubus::ingress
