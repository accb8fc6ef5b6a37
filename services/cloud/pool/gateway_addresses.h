// Gives Gateways the addresses that they request, and releases an address when its request ends.
// Placement releases those of deleted Gateways. Loop thread only.
#pragma once

#include <map>
#include <string>

#include "bus/kit/reconciler.h"
#include "services/cloud/pool/pool.h"

namespace kubus::cloud {

class GatewayAddresses {
 public:
  GatewayAddresses(Shared& shared, Pool& pool, kit::Informer& addresses, kit::Informer& gateways);
  GatewayAddresses(const GatewayAddresses&) = delete;

  void set_fence(const std::optional<kit::Fence>& fence) { reconciler_.set_fence(fence); }

 private:
  void add_all(Revision revision);
  void reconcile(kit::Pass& pass);
  void on_ensured(const Object& gateway, const Result<boost::json::array>& result);

  Shared& shared_;
  Pool& pool_;
  kit::Informer& gateways_;
  kit::Informer classes_;
  std::map<std::string, std::string> reported_;  // the last failure, by key_of()
  kit::Reconciler reconciler_;
  Lifetime lifetime_;
};

}  // namespace kubus::cloud
