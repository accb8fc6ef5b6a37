// Keeps this machine's WireGuard interface running, with a peer for each other Node that has
// published a key. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "agents/network/routes/plan.h"
#include "agents/network/wireguard/device.h"
#include "bus/ports/ports.h"

namespace kubus::network {

// Returns the peers that this machine needs. A Node gets only the addresses that the store keeps
// apart from those of other Nodes: a range of the usual size, and its address in the tunnel.
Peers peers_of(const Cluster& cluster, const Machines& machines);

// What this machine publishes on its Node.
struct Report {
  pod_network::WireguardPeer peer = {};
  std::string unreached = {};
  friend bool operator==(const Report&, const Report&) = default;
};

struct MeshEvents {
  std::function<void()> repaired;  // the routes through the interface may be gone
  std::function<void()> reported;  // report() has changed
};

class Mesh {
 public:
  // `cluster` and `machines` outlive the object. `cluster.wireguard` is set. `was_blocked`: an
  // earlier run has reported kTunnelBlocked, which then holds until a machine answers.
  Mesh(bus::Ports ports, Device& device, const Cluster& cluster, const Machines& machines,
       MeshEvents events, bool was_blocked = false);
  Mesh(const Mesh&) = delete;

  // After a change of the machines, call the first before the routes change and the second after.
  void prepare();
  void connect();

  // Has no key until the interface has worked.
  const Report& report() const { return report_; }
  bool blocked() const { return blocked_; }

 private:
  struct Heard {
    uint64_t bytes = 0;
    std::optional<bus::Instant> at = {};
  };

  void tick();
  void ensure();
  bool is_too_early(const DeviceState& state);
  Status update_peers(const DeviceState& state);
  void keep_in_touch(const DeviceState& state, Report* report);
  void note(const Status& status, std::string* last);

  bus::Ports ports_;
  Device& device_;
  const Cluster& cluster_;
  const Machines& machines_;
  MeshEvents events_;
  DeviceSetup setup_;
  bool works_ = false, blocked_ = false;
  int64_t ticks_ = 0;
  std::optional<bus::Instant> published_at_;
  Peers applied_;
  std::map<std::string, Heard> heard_;  // by key
  // Not set without the bus: then the others may be down, and take a while to answer again.
  std::optional<bus::Instant> expects_answers_since_;
  std::unique_ptr<bus::Subscription> bus_state_;
  Report report_;
  std::string device_trouble_, peer_trouble_;  // the last logged failures
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::network
