// Assigns each address of a Service or Gateway to a node, and to another one within two seconds
// after that node became silent. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "bus/kit/reconciler.h"
#include "schemas/lib/base/lifetime.h"
#include "services/cloud/balancers/plan.h"
#include "services/cloud/pool/announcers.h"
#include "services/cloud/shared/shared.h"

namespace kubus::cloud {

// What makes a node fit for an address.
struct Announcer {
  std::string node;
  bool reaches = false;      // the address is in one of its networks
  bool serves = false;       // it has endpoints, where only these nodes forward connections
  bool last_choice = false;  // the control plane runs there: nobody could move the address from it
  size_t addresses = 0;      // that it has already
};
// Returns the node that should have the address: `present`, if it is fit. "" : there is none.
std::string choose_announcer(const std::vector<Announcer>& nodes, const std::string& present);

class Placement {
 public:
  // `own_node`: the control plane's; "" : it is none.
  Placement(Shared& shared, kit::Informer& addresses, kit::Informer& gateways, std::string own_node,
            BalancerClass served);
  Placement(const Placement&) = delete;

  void set_fence(const std::optional<kit::Fence>& fence) { reconciler_.set_fence(fence); }

 private:
  void on_address(const kit::Informer::Change& change);
  void on_slice(const kit::Informer::Change& change);
  void on_heartbeat(const bus::Message& message);
  void on_tick_timeout();
  void add_all(Revision revision = {}, bus::Duration delay = {});
  void reconcile(kit::Pass& pass);
  bool keeps_address(const Object& service) const;
  bool may_keep(const Object& owner, const Object& address) const;
  void remove_orphan(const Object& address, const kit::Informer& owners);
  std::set<std::string> nodes_for_gateways() const;
  std::vector<Announcer> announcers_for(const Object& address, const Object& owner);

  Shared& shared_;
  kit::Informer& addresses_;
  kit::Informer& gateways_;
  std::string own_node_;
  BalancerClass served_;
  kit::Informer slices_;
  kit::Informer leases_;  // of kube-system, from the first address of a Gateway on
  bool follows_leases_ = false;
  // Nodes with ready endpoints, by Service and slice.
  std::map<std::string, std::map<std::string, std::set<std::string>>> ready_;
  Announcers announcers_;
  std::set<std::string> silent_;               // nodes with addresses
  std::map<std::string, std::string> chosen_;  // nodes by address, until the cache shows them
  bus::Instant first_tick_, last_tick_;        // the first: since there are addresses
  kit::Reconciler reconciler_;
  std::unique_ptr<bus::Subscription> heartbeats_, states_;
  std::unique_ptr<bus::Timer> tick_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::cloud
