// The kernel's routing tables over netlink. Needs root.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <set>

#include "agents/network/netlink/objects.h"
#include "agents/network/routes/plan.h"

namespace kubus::network {

// The routes that belong to Kubus have this protocol; `ip route show proto 107` lists them. Those
// of one cluster lead to its Pod ranges.
constexpr uint8_t kProtocol = 107;
// A route of the administrator to the same range is preferred, unless it has a metric as well.
constexpr uint32_t kMetric = 107;

class Netlink : public Kernel {
 public:
  // Works in the network namespace of the calling thread.
  static Result<std::unique_ptr<Netlink>> open(const Cluster& cluster);

  Result<State> read() override;
  Path path_to(const ip::Address& address) override;
  Status create(const Tunnel& tunnel) override;
  Status remove_tunnel() override;
  Status set_machine(const ip::Address& gateway, const ip::Address& machine) override;
  Status remove_machine(const ip::Address& gateway) override;
  Status set_route(const ip::Range& range, const Route& route) override;
  Status remove_route(const ip::Range& range) override;
  void on_change(std::function<void()> handler) override;

  // Calls the handler of on_change() on this loop, which must outlive the object.
  Status watch(boost::asio::io_context& loop);

 private:
  explicit Netlink(const Cluster& cluster) : cluster_(cluster) {}
  bool is_own(rtnl_route* route) const;
  std::optional<Tunnel> read_tunnel();
  Status read_machines(State* to);
  Status read_routes(int family, State* to);
  Status add_tunnel_address(const ip::Address& address);
  std::vector<NeighbourPointer> entries_of(const ip::Address& gateway,
                                           const ip::Address& machine) const;
  RoutePointer find_route(const ip::Address& address);
  RoutePointer route_to(const ip::Range& range, bool to_guest) const;
  void wait();
  bool take_events();
  void skip_own_events(const ip::Address& gateway);
  bool matters(nlmsghdr* event) const;
  static int on_event(nl_msg* message, void* self);

  Cluster cluster_;
  SocketPointer socket_, events_;
  int tunnel_ = 0;                         // its interface's index; 0: there is none
  bool news_ = false;                      // an event matters
  std::map<ip::Range, Route> own_routes_;  // as last read
  std::set<int> used_;                     // the interfaces of paths
  ip::Address own_gateway_;                // whose entries this object has just changed
  std::function<void()> changed_;
  std::unique_ptr<boost::asio::posix::stream_descriptor> readable_;
};

}  // namespace kubus::network
