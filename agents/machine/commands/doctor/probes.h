// Tries connections, also from the network namespaces of Pods.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace kubus::machine::commands {

struct Probe {
  enum class Kind : uint8_t {
    kHost,  // passes if the address's kernel answers, even by refusing the connection
    kPort,  // passes if a program listens. The handshake isn't finished: the program sees nothing
    kGreeting,  // passes if the program answers `request`
    kDatagram,  // the same over UDP
  };
  Kind kind = Kind::kHost;
  std::string from;     // the path of a network namespace; "": that of this process
  std::string address;  // IPv4, or the path of a Unix socket
  uint16_t port = 0;
  std::string request = {};
};

// kNotTried: the namespace can't be entered, for example because its Pod has ended.
enum class ProbeResult : uint8_t { kPassed, kFailed, kNotTried };

// Blocks for up to `timeout`. A probe from a Pod's namespace doesn't count as a call of that Pod.
ProbeResult run_probe(const Probe& probe, std::chrono::milliseconds timeout);

// Returns the network namespaces that are mounted in a directory, by their IPv4 addresses.
std::map<std::string, std::string> namespaces_in(const std::string& dir);

}  // namespace kubus::machine::commands
