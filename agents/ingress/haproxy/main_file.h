// Reads and changes where a main file makes haproxy listen.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>

namespace kubus::ingress {

struct Listening {
  std::string address, shared_address;  // as in Settings
  std::set<uint16_t> ports;
  std::set<std::pair<std::string, uint16_t>> others;  // for IPv6, and Gateways' own addresses
};
// Reads the main file in haproxy's directory. Without one, all fields are empty.
Listening read_listening(const std::string& directory);

// Returns the text for a haproxy that listens on Unix sockets in its directory.
std::string on_unix_sockets(const std::string& text);

// Returns the text with comments in place of the optional binds that would fail now. Its id stays.
std::string without_busy_binds(const std::string& text);
// Returns these comments.
std::string omitted_binds(const std::string& text);

// Returns the text without these binds, and without the frontends of Gateways whose ports another
// program uses now. If there are any, it has another id.
std::string without_busy_ports(const std::string& text);

}  // namespace kubus::ingress
