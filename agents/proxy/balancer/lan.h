// The kernel's addresses, ARP and neighbour discovery. Needs root.
#pragma once

#include <functional>
#include <set>
#include <string>

#include <map>
#include "agents/proxy/balancer/segment.h"
#include "services/common/host/interface/neighbours.h"

namespace kubus::proxy {

// Name of the interface that has the addresses of load balancers. `id` as in table_name().
std::string balancer_interface(const std::string& id);

// Applies commands of nftables.
using RunNftables = std::function<Status(const std::string& commands)>;

// Gives the interface these addresses. Programs on this machine can't be reached there: only
// Services have ports, or at the addresses `of_gateways` only haproxy.
Status hold_balancer_addresses(const std::string& interface, const std::set<std::string>& addresses,
                               const RunNftables& run,
                               const std::set<std::string>& of_gateways = {});

class Lan final : public Segment {
 public:
  Lan(std::string interface, RunNftables run)
      : interface_(std::move(interface)), run_(std::move(run)) {}
  Lan(const Lan&) = delete;

  Status hold(const std::set<std::string>& addresses,
              const std::set<std::string>& of_gateways) override;
  void announce(const std::string& address) override;
  void probe(const std::string& address) override;
  std::set<std::string> take_conflicts(const std::set<std::string>& held) override;
  std::string networks() const override;
  // Writes the rules for the held addresses again.
  Status restore() { return held_.empty() ? Status() : hold(held_, of_gateways_); }

 private:
  void send(const std::string& address, bool claims);

  std::string interface_;
  RunNftables run_;
  std::set<std::string> held_, of_gateways_;
  std::map<ip::Family, std::unique_ptr<agents::NeighbourSocket>> sockets_;  // for those of `held_`
};

}  // namespace kubus::proxy
