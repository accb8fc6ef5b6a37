// Runs the cluster's Subscriptions while this process is the elected one. Deterministic; HTTP comes
// in through the targets. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "bus/kit/election.h"
#include "bus/kit/informer.h"
#include "bus/kit/kind_follower.h"
#include "services/bridge/subscriptions/rights_watch.h"
#include "services/bridge/subscriptions/runner.h"
#include "services/bridge/subscriptions/shared_bus.h"

namespace kubus::bridge {

struct SubscriptionsOptions {
  std::string identity;  // of this process in the election
  bus::Duration lease_ttl = std::chrono::seconds(15);
  bool expects_no_rival = false;  // see kit::ElectionOptions
  std::string source = {};        // of CloudEvents; "": "/kubus/CLUSTER"
};

class Subscriptions {
 public:
  Subscriptions(bus::Ports ports, kit::Client& client, const SubscriptionsOptions& options,
                TargetFactory make_target);
  Subscriptions(const Subscriptions&) = delete;

 private:
  void run(const Object& subscription);
  bool can_alert() const;

  SharedBus bus_;
  Runner::Shared shared_;
  kit::KindFollower kinds_;
  kit::Informer objects_;
  bool elected_ = false;
  std::map<ObjectKey, std::unique_ptr<Runner>> runners_;
  RightsWatch rights_;
  kit::Election election_;
};

}  // namespace kubus::bridge
