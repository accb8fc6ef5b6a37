// Which nodes can answer for addresses of load balancers: their proxies send heartbeats. Silence
// counts only while this process was listening. Pure: time is a parameter.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "bus/ports/clock.h"
#include "schemas/lib/base/range_list.h"

namespace kubus::cloud {

class Announcers {
 public:
  // Silence counts from now on.
  void start_listening(bus::Instant now) { since_ = now; }
  // Returns whether the node was unknown or silent. Ignores malformed heartbeats.
  bool heard(const std::string& node, std::string_view heartbeat, bus::Instant now);
  // The node got an address: it must send heartbeats more often from now on.
  void expect(const std::string& node, bus::Instant now);
  // Whether the node missed its heartbeats.
  bool silent(const std::string& node, bus::Instant now) const;
  // Whether one of the node's networks contains the address.
  bool reaches(const std::string& node, const ip::Address& address) const;
  std::vector<std::string> present(bus::Instant now) const;

 private:
  struct Node {
    bus::Instant heard;
    bus::Duration next{};  // when the following heartbeat is due
    std::vector<ip::Range> networks;
  };
  std::map<std::string, Node, std::less<>> nodes_;
  bus::Instant since_;
};

}  // namespace kubus::cloud
