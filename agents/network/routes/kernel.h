// What the kernel needs to send packets to the Pods of other machines, and the port through which
// the agent reads and changes it.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::network {

using Mac = std::array<uint8_t, 6>;

// A VXLAN interface. Its address is the first one of this machine's Pod range, which no Pod gets.
struct Tunnel {
  std::string device;
  uint32_t id = 0;  // of the virtual network
  ip::Address address;
  // The last one of the IPv6 range: the first stands for all routers of a network.
  std::optional<ip::Address> ipv6_address = {};
  friend bool operator==(const Tunnel&, const Tunnel&) = default;
};

// Where packets for a range leave the machine.
struct Route {
  std::string device;
  ip::Address gateway;  // 0.0.0.0: none
  uint32_t mtu = 0;     // 0: that of the device
  bool to_guest = false;
  friend bool operator==(const Route&, const Route&) = default;
};

struct State {
  std::optional<Tunnel> tunnel;
  // The machine behind each IPv4 gateway of the tunnel; 0.0.0.0: its entries are incomplete.
  std::map<ip::Address, ip::Address> machines;
  std::map<ip::Range, Route> routes;
  friend bool operator==(const State&, const State&) = default;
};

// How packets reach another machine.
struct Path {
  enum class Kind : uint8_t {
    kUnknown,  // no route
    kHere,     // it is an address of this machine
    kSegment,  // over an Ethernet segment that both are connected to
    kRouted,
  };
  Kind kind = Kind::kUnknown;
  std::string device;
  uint32_t mtu = 0;  // 0: unknown
};

// The hardware address of the tunnel interface with this address, on any machine.
Mac mac_of(const ip::Address& address);
// The link-local address that stands for an IPv4 gateway of the tunnel in IPv6 routes. Both have
// the same hardware address.
ip::Address ipv6_gateway(const ip::Address& gateway);

// The kernel's routing tables, as far as they belong to one cluster. Changes are idempotent.
class Kernel {
 public:
  virtual ~Kernel() = default;
  virtual Result<State> read() = 0;
  virtual Path path_to(const ip::Address& address) = 0;
  // Creates the interface; an existing one is replaced and loses its machines and routes.
  virtual Status create(const Tunnel& tunnel) = 0;
  virtual Status remove_tunnel() = 0;
  virtual Status set_machine(const ip::Address& gateway, const ip::Address& machine) = 0;
  virtual Status remove_machine(const ip::Address& gateway) = 0;
  // Replaces the cluster's own route to the range without a gap. kConflict: another program has a
  // route there.
  virtual Status set_route(const ip::Range& range, const Route& route) = 0;
  virtual Status remove_route(const ip::Range& range) = 0;
  // Calls the handler after anything may have changed that read() or path_to() have returned,
  // except by the calls above for machines and routes.
  virtual void on_change(std::function<void()> handler) = 0;
};

}  // namespace kubus::network
