// The port through which the agent runs this machine's WireGuard interface.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::network {

struct Peer {
  std::string endpoint = {};           // "10.0.0.2:4228"; "": where its packets come from
  std::set<ip::Range> addresses = {};  // to which it gets packets, and from which it may send
  bool keepalive = false;              // keeps the path through a NAT open
  friend bool operator==(const Peer&, const Peer&) = default;
};
using Peers = std::map<std::string, Peer>;  // by public key

struct DeviceState {
  std::string key;  // public; "": it has none
  uint16_t port = 0;
  Peers peers = {};
  std::map<std::string, uint64_t> received = {};  // authentic bytes, by key
};

struct DeviceSetup {
  std::string guard;                // see guard.h
  std::set<ip::Address> addresses;  // of the interface
};

class Device {
 public:
  virtual ~Device() = default;
  // Creates or repairs the guard, and then the interface with its key and port. Returns whether
  // the interface may have lost its routes or peers.
  virtual Result<bool> ensure(const DeviceSetup& setup) = 0;
  virtual Result<DeviceState> read() = 0;
  // Adds or changes the peers of `set`. An empty endpoint leaves the present one.
  virtual Status change(const Peers& set, const std::set<std::string>& remove) = 0;
  // Sends a packet that needs no answer. WireGuard then starts or checks the session.
  virtual void poke(const ip::Address& address) = 0;
  // Returns the address from which this machine sends to another.
  virtual std::optional<ip::Address> source_towards(const ip::Address& address) = 0;
};

}  // namespace kubus::network
