#include "agents/machine/members/api_address.h"

#include <poll.h>

#include <algorithm>

#include "services/common/host/interface/addresses.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/interface/neighbours.h"

namespace kubus::machine {
namespace {

constexpr auto kRenewEvery = std::chrono::milliseconds(900);
constexpr uint32_t kLeaseSeconds = 4;
constexpr int kLogFailureEvery = 10;  // renewals
// Some questions may be lost, or answered late.
constexpr size_t kUnansweredCalls = 4;
// Enough to hear that the member before has taken it.
constexpr size_t kCallsPerRank = 2;

Result<agents::AttachedNetwork> network_of(const std::string& text) {
  auto address = ip::parse_address(text);
  if (!address || address->family != ip::Family::kV4)
    return Error(Code::kBadRequest, "\"" + text + "\" isn't an IPv4 address");
  for (const agents::AttachedNetwork& network : agents::attached_networks()) {
    if (network.range.contains(*address)) return network;
  }
  return Error(Code::kBadRequest, text + " is in no Ethernet network of this machine");
}

}  // namespace

Status lease_api_address(const std::string& text, uint32_t seconds) {
  auto network = network_of(text);
  if (!network) return network.error();
  ip::Address address = *ip::parse_address(text);
  Status leased = agents::lease_address(network->interface, address, seconds);
  if (!leased || seconds == 0) return leased;
  auto socket = agents::NeighbourSocket::open(address.family);
  if (!socket) return socket.error();
  (*socket)->send(network->interface, {address, network->mac}, true);
  return {};
}

Status check_api_address(const std::string& address) {
  if (auto network = network_of(address); !network) return network.error();
  for (const agents::InterfaceAddress& own : agents::interface_addresses()) {
    if (ip::text_of(own.address) == address)
      return Error(Code::kBadRequest, address + " belongs to this machine; choose an unused one");
  }
  return {};
}

AskForHolder listen_for_holder(const std::string& text) {
  auto network = network_of(text);
  auto opened = agents::NeighbourSocket::open(ip::Family::kV4);
  if (!network || !opened) return nullptr;
  std::shared_ptr<agents::NeighbourSocket> socket = std::move(*opened);
  return [socket, network = *network, address = *ip::parse_address(text)] {
    // A member whose cable has just returned must hear the leader before it announces the address
    // again, which would end the clients' connections. Slower answers count in the next call.
    constexpr int kAnswerMs = 10;
    socket->send(network.interface, {address, network.mac}, false);
    ::poll(nullptr, 0, kAnswerMs);
    // Another interface of this machine can be in the same network.
    const std::vector<agents::AttachedNetwork> own = agents::attached_networks();
    return std::ranges::any_of(socket->receive(), [&](const agents::Neighbour& other) {
      return other.address == address &&
             std::ranges::count(own, other.mac, &agents::AttachedNetwork::mac) == 0;
    });
  };
}

void ApiAddress::hold() {
  ask_ = nullptr;
  renew();
}

// A leader of any release announces the address every second, and its kernel answers for it.
void ApiAddress::stand_in(size_t rank) {
  if (!ask_) {
    unanswered_ = 0;
    if (listen_) ask_ = listen_(address_);
  }
  unanswered_ = ask_ && !ask_() ? unanswered_ + 1 : 0;
  if (unanswered_ < kUnansweredCalls + kCallsPerRank * rank) return give_up();
  renew();
}

void ApiAddress::release() {
  ask_ = nullptr;
  give_up();
}

void ApiAddress::renew() {
  bus::Instant now = ports_.clock.now();
  if (renewed_ && now - *renewed_ < kRenewEvery) return;
  if (!renewed_) ports_.log.info("takes the API's address " + address_);
  renewed_ = now;
  // Each renewal announces it: a former leader may have done so since the last one.
  Status s = lease_(address_, kLeaseSeconds);
  if (renewals_++ % kLogFailureEvery == 0 && !s) ports_.log.error(s.error().message);
}

void ApiAddress::give_up() {
  if (!renewed_) return;
  renewed_.reset();
  renewals_ = 0;
  Status s = lease_(address_, 0);
  ports_.log.info(s ? "has released the API's address" : s.error().message);
}

}  // namespace kubus::machine
