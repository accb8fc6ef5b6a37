// Finds out why and for how long the machine was away, and notes the start of a shutdown. See
// services/common/kinds/nodes/absence.h. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "bus/kit/client.h"
#include "bus/ports/clock.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/nodes/absence.h"

namespace kubus::kubelet {

class AbsenceLog {
 public:
  struct Options {
    std::string kubelet_dir;  // "": the node is simulated, and is never absent
    std::string boot_id;
    bus::Duration renew_every;  // of the Lease
  };

  // `on_change` is called when latest() or has_read_lease() has changed.
  AbsenceLog(bus::Clock& clock, kit::Client& client, Options options,
             std::function<void()> on_change);

  // Takes each version of the Node. The first must be from before this process has written to it.
  void on_node(const Object& node);
  // Both may be called repeatedly.
  void begin_shutdown();
  void cancel_shutdown();

  // Not set: the Node's record stays as it is.
  const std::optional<nodes::Absence>& latest() const { return latest_; }
  // Until then, a renewal would overwrite the last sign of life from before the absence.
  bool has_read_lease() const { return has_read_lease_; }

 private:
  void on_lease(const Result<Object>& lease, bool has_booted);

  bus::Clock& clock_;
  kit::Client& client_;
  Options options_;
  std::function<void()> on_change_;
  std::optional<nodes::Absence> latest_;
  bool has_seen_node_, has_read_lease_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
