// When each node was last heard, and how many nodes are unhealthy. Silence counts only while this
// process was listening. Pure: time is a parameter.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "bus/ports/clock.h"

namespace kubus::controllers::nodelifecycle {

enum class Presence : uint8_t {
  kUnknown,  // this process hasn't listened long enough
  kHeard,
  kSilent,  // for the grace period
};

// How fast nodes may be drained.
enum class EvictionRate : uint8_t {
  kNormal,  // one node per zone every 10 s
  kSlow,    // every 100 s: a large zone is mostly unhealthy
  kNone,    // a small zone is mostly unhealthy: probably the network
  kCancel,  // all nodes are unhealthy: evictions are reverted
};

class Heartbeats {
 public:
  explicit Heartbeats(bus::Duration grace) : grace_(grace) {}

  // Silence counts from now on.
  void start_listening(bus::Instant now) { since_ = now; }
  // Nothing counts until start_listening().
  void end() { since_.reset(); }
  void put(std::string_view node, std::string zone, bool reports_ready, bus::Instant now);
  void erase(std::string_view node);
  void heard(std::string_view node, bus::Instant now);

  Presence presence(std::string_view node, bus::Instant now) const;
  // The time until the node counts as silent; 0: it does.
  bus::Duration until_silent(std::string_view node, bus::Instant now) const;
  // Nodes that missed a heartbeat or two count as unhealthy: nodes that fail together don't reach
  // the grace period in the same second. Updated once a second.
  EvictionRate eviction_rate(std::string_view node, bus::Instant now);
  const std::string& zone(std::string_view node) const;

 private:
  struct Node {
    std::string zone;
    bool reports_ready = false;
    bus::Instant first;
    std::optional<bus::Instant> heard;
  };
  struct Zone {
    size_t nodes = 0, bad = 0;
  };
  bus::Instant last_heard(const Node& node) const;
  void update_zones(bus::Instant now);

  bus::Duration grace_;
  std::optional<bus::Instant> since_, zones_updated_;
  std::unordered_map<std::string, Node> nodes_;
  std::map<std::string, Zone, std::less<>> zones_;  // as of zones_updated_
};

// Allows one node per zone and interval.
class EvictionLimiter {
 public:
  // Takes a permit, or returns how long to wait.
  std::optional<bus::Duration> take(const std::string& zone, EvictionRate eviction_rate,
                                    bus::Instant now);

 private:
  std::map<std::string, bus::Instant> last_;
};

}  // namespace kubus::controllers::nodelifecycle
