// Finds out whether a Pod can start on this node. A runtime reports that it is ready even if the
// kernel or the file system refuses every container, so this starts a sandbox and removes it. Loop
// thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

// Both run on a worker thread.
struct KernelChecks {
  std::function<Status()> network;  // the sandbox has no network of its own
  std::function<Status()> cgroups;  // explains why the sandbox has failed
};
// `bridge`: Kubus connects the Pods.
KernelChecks kernel_checks(bool bridge);

class RuntimeTrial {
 public:
  // Calls `report` after each attempt, and retries until one succeeds. A running Pod counts as a
  // success. The runtime must have the sandbox's image, and that handler.
  RuntimeTrial(bus::Ports ports, Runtime& runtime, KernelChecks checks,
               std::function<void(Status)> report, std::string handler = "runc");
  RuntimeTrial(const RuntimeTrial&) = delete;

 private:
  void attempt();
  void on_sandboxes(const std::vector<SandboxStatus>& sandboxes);
  void run_sandbox();
  void remove_sandbox(const std::string& id, const std::function<void()>& then);
  void check(const std::function<Status()>& kernel, const std::function<void()>& passed);
  void fail(const Error& error);
  // Returns a completion that passes the result to `next`, or fails the attempt.
  template <class Next>
  auto step(Next next);

  bus::Ports ports_;
  Runtime& runtime_;
  KernelChecks checks_;
  std::function<void(Status)> report_;
  std::string handler_;
  uint32_t attempts_ = 0;  // the runtime refuses the name and attempt of a sandbox that it has
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
