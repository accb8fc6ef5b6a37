#include "agents/kubelet/node/runtime_trial.h"

#include <algorithm>

#include "services/common/host/system/kernel.h"

namespace kubus::kubelet {
namespace {

// No Pod has this uid. Without the kubelet's labels, its other parts don't see the sandbox.
constexpr const char* kTrialUid = "kubus-trial";
constexpr std::chrono::seconds kTrialRetry{5};

Status first_obstacle(const std::vector<KernelLack>& lacks) {
  auto lack = std::ranges::find_if(lacks, &KernelLack::stops_pods);
  if (lack == lacks.end()) return {};
  return Error(Code::kUnavailable, lack->what + "; remedy: " + lack->remedy);
}

}  // namespace

KernelChecks kernel_checks(bool bridge) {
  return {[bridge] { return first_obstacle(check_network({.bridge = bridge})); },
          [] { return first_obstacle(check_cgroups()); }};
}

RuntimeTrial::RuntimeTrial(bus::Ports ports, Runtime& runtime, KernelChecks checks,
                           std::function<void(Status)> report, std::string handler)
    : ports_(ports),
      runtime_(runtime),
      checks_(std::move(checks)),
      report_(std::move(report)),
      handler_(std::move(handler)) {
  attempt();
}

template <class Next>
auto RuntimeTrial::step(Next next) {
  return lifetime_.bind(
      [this, next](const auto& result) { result ? next(result) : fail(result.error()); });
}

void RuntimeTrial::attempt() {
  runtime_.list_sandboxes({}, step([this](const auto& all) { on_sandboxes(*all); }));
}

void RuntimeTrial::on_sandboxes(const std::vector<SandboxStatus>& sandboxes) {
  bool pod_runs = false;
  for (const SandboxStatus& sandbox : sandboxes) {
    if (sandbox.uid == kTrialUid) {
      attempts_ = std::max(attempts_, sandbox.attempt + 1);
      remove_sandbox(sandbox.id, [] {});
    } else {
      pod_runs |= sandbox.ready;
    }
  }
  if (pod_runs) return report_({});
  check(checks_.network, [this] { run_sandbox(); });
}

void RuntimeTrial::run_sandbox() {
  SandboxConfig config;
  config.name = config.uid = config.ns = kTrialUid;
  config.attempt = attempts_;
  config.sharing.host_network = true;
  // Otherwise the runtime needs /etc/resolv.conf, which ordinary Pods do without.
  config.dns.emplace().servers = {"127.0.0.1"};
  // An administrator's default runtime may refuse the node's network.
  config.runtime_handler = handler_;
  runtime_.run_sandbox(config, lifetime_.bind([this](Result<std::string> id) {
    if (id) return remove_sandbox(*id, [this] { report_({}); });
    Error error = id.error();
    if (handler_ == "crun")
      error.message += "; to use runc, run `kubus up --restart --prefer-crun off`";
    check(checks_.cgroups, [this, error] { fail(error); });
  }));
}

// A sandbox that stays keeps no Pod from starting, so a failure must not make the node NotReady.
// The next start of the kubelet tries again.
void RuntimeTrial::remove_sandbox(const std::string& id, const std::function<void()>& then) {
  runtime_.stop_sandbox(id, lifetime_.bind([this, id, then](const Status&) {
    runtime_.remove_sandbox(id, lifetime_.bind([then](const Status&) { then(); }));
  }));
}

void RuntimeTrial::check(const std::function<Status()>& kernel,
                         const std::function<void()>& passed) {
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      "trial", [result, kernel] { *result = kernel(); },
      [result, next = step([passed](const Status&) { passed(); })] { next(*result); });
}

void RuntimeTrial::fail(const Error& error) {
  timer_ = ports_.clock.after(kTrialRetry, [this] { attempt(); });
  report_(Error(error.code, "no Pod can start: " + error.message));
}

}  // namespace kubus::kubelet
