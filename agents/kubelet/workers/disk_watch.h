// Measures the ephemeral storage of Pods with limits every 10 s, and evicts those that exceed them.
// Other Pods cost nothing. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/pods/disk_limits.h"
#include "agents/kubelet/workers/configs.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class DiskWatch {
 public:
  using Evict = std::function<void(const std::string& uid, const std::string& message)>;
  // `pods`: returns the Pods with limits that run.
  DiskWatch(bus::Ports ports, Runtime& runtime, Identity identity,
            std::function<std::vector<Object>()> pods, Evict evict);
  void start();

  struct Measured {
    Object pod;
    DiskUse use;
  };
  const std::vector<Measured>& last() const { return last_; }

 private:
  void wait(bus::Duration delay);
  void look();
  void measure(const std::vector<Usage>& containers);
  void on_measured(const std::vector<Measured>& all);

  bus::Ports ports_;
  Runtime& runtime_;
  Identity identity_;
  std::function<std::vector<Object>()> pods_;
  Evict evict_;
  std::vector<Measured> last_;
  bus::Instant began_{};
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
