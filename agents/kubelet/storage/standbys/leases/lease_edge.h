// The port through which a kubelet enforces leases. Adapters: kernel_leases.h, and the simulator's.
// Callbacks come once, after the call has returned. Loop thread only.
#pragma once

#include <functional>
#include <optional>

#include "schemas/lib/base/result.h"
#include "services/common/host/node/pool/lease_ends.h"

namespace kubus::kubelet {

class LeaseEdge {
 public:
  using Done = std::function<void(const Status&)>;
  virtual ~LeaseEdge() = default;

  // Lets the sandbox send and receive packets until `end`, or without a limit. That holds without
  // the kubelet. After an error, the earlier limit stays.
  virtual void fence(const std::string& sandbox, std::optional<pool::LeaseEnd> end, Done done) = 0;

  // They outlast the kubelet, but no boot.
  virtual pool::LeaseEnds recall() const = 0;
  virtual Status remember(const pool::LeaseEnds& ends) = 0;

  // Writes durably to the pool. A pool that is only full passes. It may never call back.
  virtual void probe_pool(Done done) = 0;
};

}  // namespace kubus::kubelet
