// The targets of the bridge, and the disk with its positions. They outlive the bridge.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "services/bridge/bridge.h"
#include "services/bridge/testing/target.h"
#include "tests/sim/cluster/cluster.h"

namespace kubus::sim {

struct BridgeTargets {
  BridgeTargets(Cluster& cluster, std::string directory);
  std::string file_of(const RouteSpec& route) const;
  // Returns the content of a route's files, oldest first. All lines must be complete.
  std::string lines_of(const RouteSpec& route) const;

  std::map<std::string, bridge::testing::Target> webhooks;  // by route
  bridge::testing::Disk disk;
  std::vector<std::string> heard;  // on the CloudEvents subjects, without reports of lost events
  std::string directory;

 private:
  std::unique_ptr<bus::Subscription> subjects_;
};

inline ObjectKey subscription_of(const RouteSpec& route) {
  return {&schema::builtin_kind("kubus.io", "subscriptions"), "default", route.name};
}

// Starts the bridge. Returns null if a route can't start.
std::shared_ptr<void> make_bridge(bus::Ports ports, kit::ClientOptions client,
                                  const std::vector<RouteSpec>& routes,
                                  BridgeTargets& bridge_targets);
// Starts a process that runs Subscriptions. Each delivers to the webhook with its name.
std::shared_ptr<void> make_subscriptions(bus::Ports ports, kit::ClientOptions client,
                                         const std::string& identity,
                                         BridgeTargets& bridge_targets);

}  // namespace kubus::sim
