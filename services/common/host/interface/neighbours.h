// The messages by which machines of an Ethernet segment learn who has an address: ARP for IPv4,
// neighbour discovery for IPv6. Needs root.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::agents {

using Mac = std::array<uint8_t, 6>;

// An address, and the machine that has it or asks for it.
struct Neighbour {
  ip::Address address;
  Mac mac{};
};

struct AttachedNetwork {
  std::string interface;
  Mac mac{};
  ip::Range range;
};
// Returns this machine's networks on Ethernet that have more than one address.
std::vector<AttachedNetwork> attached_networks();

// For the addresses of one family.
class NeighbourSocket {
 public:
  static Result<std::unique_ptr<NeighbourSocket>> open(ip::Family family);
  ~NeighbourSocket();
  NeighbourSocket(const NeighbourSocket&) = delete;

  // If this machine `claims` the address, receivers change their caches. Otherwise whoever has it
  // answers.
  void send(const std::string& interface, const Neighbour& own, bool claims) const;
  // Returns the claims and answers since the last call, without blocking.
  std::vector<Neighbour> receive() const;

 private:
  NeighbourSocket(ip::Family family, int socket) : family_(family), socket_(socket) {}

  ip::Family family_;
  int socket_;
};

}  // namespace kubus::agents
