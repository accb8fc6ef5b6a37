// Makes the nodes that serve Ingresses the endpoints of cloud_controller::kIngressService. No
// selector can do that, because haproxy isn't a Pod. Loop thread only.
#pragma once

#include "bus/kit/reconciler.h"
#include "services/cloud/shared/shared.h"

namespace kubus::cloud {

class IngressEndpoints {
 public:
  explicit IngressEndpoints(Shared& shared);
  IngressEndpoints(const IngressEndpoints&) = delete;

  void set_fence(const std::optional<kit::Fence>& fence) { reconciler_.set_fence(fence); }

 private:
  boost::json::array endpoints() const;
  void reconcile(kit::Pass& pass);

  Shared& shared_;
  kit::Informer leases_, slices_;
  kit::Reconciler reconciler_;
};

}  // namespace kubus::cloud
