// Elects one gateway, which then runs a Guest for each GuestNode. Loop thread only.
#pragma once

#include "bus/kit/election.h"
#include "bus/kit/informer.h"
#include "services/gateway/guests/guest.h"

namespace kubus::gateway {

struct StandInOptions {
  std::string address;  // at which it serves byte streams
  Guest::Files files;
  std::string identity = {};  // these three are set by bus::as_candidate()
  bus::Duration lease_ttl = std::chrono::seconds(15);
  bool expects_no_rival = false;
};

class StandIn {
 public:
  // If it can't listen, it logs the reason and leaves the guests to another gateway.
  StandIn(boost::asio::io_context& loop, bus::Ports ports, kit::ClientOptions client,
          stream::StreamDialer& streams, StandInOptions options);

 private:
  void start_election();
  void announce(const kit::Fence& fence);
  void add_guests();

  boost::asio::io_context& loop_;
  bus::Ports ports_;
  StandInOptions options_;
  kit::Client client_;  // not the gateway's, whose failing lists make it unready
  std::unique_ptr<reach::Dialer> dialer_;
  std::unique_ptr<stream::StreamHost> host_;
  revocations::List revoked_;
  kit::Informer revocations_, guest_nodes_;
  std::map<std::string, Guest> guests_;  // by uid
  std::unique_ptr<kit::Election> election_;
  std::unique_ptr<bus::Timer> retry_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
