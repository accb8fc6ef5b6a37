// What the cluster's objects need of processes that don't run otherwise, as last known: in a file,
// from which the supervisor chooses the components.
#pragma once

#include "agents/machine/state/disk.h"
#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct Needs {
  bool queues = false;          // kubus-cloud and the server of Queues
  bool volumes = false;         // kubus-cloud
  bool subscriptions = false;   // kubus-subscriptions
  bool balancers = false;       // kubus-cloud, if load balancers get the nodes' addresses
  bool node_addresses = false;  // kubus-cloud, also to withdraw these addresses
  bool any() const { return queues || volumes || node_addresses; }  // of kubus-cloud
  friend bool operator==(const Needs&, const Needs&) = default;
};

// Exists once a User has had cloud_controller::kBusRight, so that a change of the provider's
// credentials doesn't hand the cluster to a vendor's controller.
inline std::string bus_provider_mark(const Layout& layout) {
  return layout.dir + "/bus/external-provider";
}

Needs read_needs(const Layout& layout);
Status write_needs(const Layout& layout, const Needs& needs, Disk& disk = real_disk());

}  // namespace kubus::machine
