// Follows the kinds of the Gateway API, and reports their status. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agents/ingress/routing/addresses.h"
#include "agents/ingress/routing/findings.h"
#include "agents/ingress/routing/gateways.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/range_list.h"

namespace kubus::ingress {

class GatewayWatch {
 public:
  // `addresses` must outlive this. `changed` is called after changes once everything is known.
  GatewayWatch(bus::Ports ports, kit::Client& client, const Addresses& addresses,
               std::function<void()> changed);
  GatewayWatch(const GatewayWatch&) = delete;

  bool synced() const;
  // Those of this controller's classes, with all that they depend on.
  const GatewayObjects& objects() const { return objects_; }
  // The Secrets with their certificates, as NAMESPACE/NAME.
  std::set<std::string> secrets() const;
  // The ConfigMaps with certificate authorities, by NAMESPACE/NAME.
  std::map<std::string, Object> authorities() const;
  // These three may start a list, and synced() is false until it ends.
  void follow_grants() { follow(grants_); }
  void follow_namespaces() { follow(namespaces_); }
  void find_own_addresses(const std::vector<ip::Range>& load_balancer_range);
  // Writes what differs from the status of the objects.
  void report(Findings findings);

 private:
  void follow(kit::Informer& informer);
  void on_change();
  void find_gateways();
  Object find(const std::string& key) const;
  std::string status_of(const Object& object) const;
  void write_status(kit::Pass& pass);

  bus::Ports ports_;
  const Addresses& addresses_;
  Addresses reported_;  // at the last report()
  std::function<void()> changed_;
  kit::Informer classes_, gateways_, routes_;
  kit::Informer grpc_routes_, policies_, grants_, namespaces_;  // from the first Gateway on
  kit::Informer authorities_, assigned_;                        // from the first use on
  std::vector<const kit::Informer*> followed_;
  kit::Reconciler status_;
  GatewayObjects objects_;
  Findings findings_;
  std::map<std::string, Object> checked_;  // objects that have their status, by ObjectKey::str()
};

}  // namespace kubus::ingress
