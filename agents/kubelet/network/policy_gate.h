// Holds back the first container of a sandbox until the kernel's rules of NetworkPolicies know the
// Pod, and records the Pod's addresses. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agents/kubelet/network/address_keeper.h"
#include "agents/kubelet/network/selections.h"
#include "agents/kubelet/pods/model.h"

namespace kubus::kubelet {

// What the proxy has reported.
struct EnforcedRules {
  std::optional<agents::AddressedPods> pods;  // not set: it has loaded no rules since the boot
  bool kept = false;                          // it had rules on disk when the kubelet started
};

struct StartingPod {
  std::string uid;
  std::vector<ip::Address> addresses;
  std::optional<bool> selected = {};  // not set: only the proxy can know
};

// Returns whether the Pod would get no more traffic than its policies allow. Pure.
bool rules_cover(const StartingPod& pod, const EnforcedRules& rules);

struct PolicyGateOptions {
  std::string state_dir, proxy_state_dir;
  std::string enforced_file;  // see agents::enforced_pods_file()
  // Called for a Pod that was held, when it may pass and at least once a second.
  std::function<void(const std::string& uid)> retry;
};

class PolicyGate {
 public:
  PolicyGate(bus::Ports ports, kit::Client& client, PolicyGateOptions options,
             const std::vector<Object>& last_known);

  void on_store_found() { selections_.on_store_found(); }
  // Sends the request that hold() needs, while the sandbox starts. `since`: the Pod's arrival.
  void prepare(const Object& pod, bus::Instant since);
  // Returns how long the Pod has been held; nullopt: its containers may start.
  std::optional<bus::Duration> hold(const Object& pod, const ObservedPod& observed,
                                    bus::Instant since);
  void observe(const std::string& uid, const ObservedPod& observed);
  // Frees the addresses of a Pod that will never run again.
  void release(const std::string& uid);
  const agents::AddressedPods& recorded() const { return addresses_.all(); }

 private:
  bool passes(const Object& pod, const SandboxStatus& sandbox, bus::Instant since);
  void read_rules();
  void poll_after(bus::Duration delay);
  void on_poll();
  void record_selections();
  void retry_all();

  bus::Ports ports_;
  PolicyGateOptions options_;
  AddressKeeper addresses_;
  PolicySelections selections_;
  EnforcedRules rules_;
  std::string rules_text_;
  bool rules_changed_ = false;                      // since retry_all()
  std::set<std::string> started_;                   // Pods with containers in a ready sandbox
  std::map<std::string, bus::Instant> held_since_;  // by uid
  bus::Instant retried_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::kubelet
