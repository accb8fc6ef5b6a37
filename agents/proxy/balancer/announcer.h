// Holds the addresses of load balancers that the cloud controller assigned to this node. They stay
// while the bus is unavailable, until another machine has them. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agents/proxy/balancer/segment.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/ports/ports.h"

namespace kubus::proxy {

struct AnnouncerOptions {
  kit::ClientOptions client;
  std::string node;
};

class Announcer {
 public:
  Announcer(bus::Ports ports, Segment& segment, AnnouncerOptions options);
  Announcer(const Announcer&) = delete;

 private:
  void update();
  Status hold(const std::set<std::string>& addresses);
  void arm(bus::Duration delay);
  void on_timeout();
  void send_heartbeat(bus::Duration next);
  void announce();
  void confirm(const std::string& address);
  void on_confirmed(const std::string& address, bool mine);

  bus::Ports ports_;
  Segment& segment_;
  AnnouncerOptions options_;
  kit::Client client_;
  std::unique_ptr<kit::Client> impatient_;  // for questions that have no use after a moment
  kit::Informer addresses_;
  std::optional<std::set<std::string>> held_;  // nullopt: unknown
  std::set<std::string> of_gateways_;          // among `held_`
  std::set<std::string> yielded_;             // assigned to this node, but another machine has them
  std::map<std::string, int> announcements_;  // that are left, by address
  int turns_ = 0;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::proxy
