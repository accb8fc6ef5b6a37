// Counts the calls that Pods make, with an eBPF program on the node's end of each Pod's veth.
// All functions block. A Tap must be used by one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/kinds/calls/figures.h"

namespace kubus::kubelet {

struct TapRow {
  std::string id;
  calls::PeerType type = calls::PeerType::kAddress;  // never kService
  // The destination as the Pod has dialled it, in the form of inet_ntop(). Only for kAddress.
  std::string address;
  uint16_t port = 0;
  calls::Tally tally;
};

class Tap {
 public:
  // Leaves the filters attached. The next Tap replaces them.
  virtual ~Tap() = default;

  // Starts to count on the veth whose other end has one of these addresses. Returns an error if the
  // Pod can't be measured. Call it again when the Pod has a new sandbox.
  virtual Status watch(const std::string& id, const std::vector<std::string>& addresses) = 0;
  // Stops counting. The next drain() still returns the Pod's last counts.
  virtual void forget(const std::string& id) = 0;
  // Returns the counts since the last call: for each Pod up to 32 addresses, kDns and kOthers.
  // It also detects timeouts, so call it about every two seconds.
  virtual std::vector<TapRow> drain() = 0;
};

// Loads the program. The error says why this machine can't measure calls.
Result<std::unique_ptr<Tap>> open_tap();

// Removes the filters that any Tap has left in this network namespace.
Status remove_taps();

}  // namespace kubus::kubelet
