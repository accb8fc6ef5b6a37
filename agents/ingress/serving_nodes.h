// The nodes that serve Ingresses and Gateways. Each has the Lease kube-system/ingress-ADDRESS, and
// deletes the Leases that others no longer renew. So all nodes see the same list, whatever their
// clocks show. A node that is alone doesn't renew its Lease. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "agents/ingress/routing/addresses.h"
#include "agents/ingress/routing/model.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "bus/ports/ports.h"

namespace kubus::ingress {

class ServingNodes {
 public:
  // `address`: of this node. `changed` is called after a node was added or removed, and when the
  // challenges, the reserved hosts or the visitors' address change.
  ServingNodes(bus::Ports ports, kit::Client& client, std::string node, std::string address,
               std::function<void()> changed);
  ServingNodes(const ServingNodes&) = delete;

  // Starts to follow the Leases of kube-system, which otherwise waits until haproxy runs.
  void follow();
  std::vector<Object> leases() const;
  // Whether this node's haproxy runs.
  void set_serving(bool serving);
  // Names the visitors' address in this node's Lease. "": there is none. Until the first call, the
  // Lease has the address that all nodes name, so a restart changes no status.
  void set_shared(const std::string& address);
  // Deletes this node's Lease, because its haproxy doesn't start. set_serving(true) ends that.
  void withdraw();
  // Whether this node has withdrawn, and no other has a Lease.
  bool none_serves() const { return withdrawn_ && leases_.synced() && addresses_.serving.empty(); }
  const Addresses& addresses() const { return addresses_; }
  // Whether the first list of the Leases is still to come.
  bool is_listing() const { return started_ && !leases_.synced(); }
  // Returns the challenges that kubus-acme has published in its Lease.
  Challenges challenges() const;
  // Reports in this node's Lease that haproxy answers them.
  void confirm(const Challenges& answered);

 private:
  void on_lease(const kit::Informer::Change& change);
  void update_shared();
  void on_timer();
  void reconcile(kit::Pass& pass);

  bus::Ports ports_;
  std::string node_;
  Addresses addresses_;
  std::function<void()> changed_;
  kit::Informer leases_;
  kit::Reconciler writer_;  // keys are addresses
  // For each other node: how often this one has renewed its Lease since the other did.
  std::map<std::string, int> missed_;
  std::optional<std::string> shared_;
  std::string answered_;  // the revision of the last challenges with hosts
  bool started_ = false, renewal_due_ = false, withdrawn_ = false;
  std::unique_ptr<bus::Timer> timer_;  // while this node serves
};

}  // namespace kubus::ingress
