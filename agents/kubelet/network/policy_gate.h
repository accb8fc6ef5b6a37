// Holds back the first container of a sandbox until the kernel's rules of NetworkPolicies know the
// Pod, and records the Pod's addresses. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "agents/kubelet/network/address_keeper.h"
#include "agents/kubelet/pods/model.h"
#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

// What the proxy has reported.
struct EnforcedRules {
  std::optional<pod_network::AddressedPods> pods;  // not set: it has loaded no rules since the boot
  bool kept = false;                               // it had rules on disk when the kubelet started
};

struct StartingPod {
  std::string uid;
  std::vector<ip::Address> addresses;
  std::optional<bool> selected = {};  // not set: only the proxy can know
  bool confined = false;
};

// Returns whether the Pod would get no more traffic than its policies allow. Pure.
bool rules_cover(const StartingPod& pod, const EnforcedRules& rules);

struct PolicyGateOptions {
  std::string state_dir, proxy_state_dir;
  std::string enforced_file;  // see pod_network::enforced_pods_file()
  // Called for a Pod that needs another call of hold() or observe().
  std::function<void(const std::string& uid)> retry;
};

class PolicyGate {
 public:
  PolicyGate(bus::Ports ports, kit::Client& client, PolicyGateOptions options,
             const std::vector<Object>& last_known);

  // No request is sent before this call.
  void on_store_found() { store_found_ = true; }
  // Asks the store whether a policy selects the Pod and whether its namespace is confined, unless
  // that answer is recent. The proxy can't answer that, because it may be down. Call it as the
  // sandbox starts, so that nothing waits.
  void prepare(const Object& pod);
  // Returns how long the Pod has been held; nullopt: its containers may start.
  std::optional<bus::Duration> hold(const Object& pod, const ObservedPod& observed);
  // Updates the record of a Pod that runs: its policies and labels can change.
  void observe(const std::string& uid, const ObservedPod& observed);
  // Frees the addresses of a Pod that will never run again.
  void release(const std::string& uid);
  // Whether the rule `network` binds a Pod that hold() has let start.
  bool is_confined(const std::string& uid) const;
  const pod_network::AddressedPods& recorded() const { return addresses_.all(); }

 private:
  // A Pod whose sandbox has no container yet.
  struct Start {
    bool pending = false, failed = false;  // the last request
    bus::Instant ask_at;                   // the earliest time for the next one
    bool answered = false;
    // Not set after an answer: the store is of an earlier release, and refuses kubelets.
    std::optional<bool> selected;
    bool confined = false;
    std::optional<bus::Instant> held_since;
    std::unique_ptr<bus::Timer> timer;
  };

  void on_namespace(const Object& pod, const Result<Object>& ns);
  void on_policies(const Object& pod, bool confined, const Result<kit::Page>& page);
  bool passes(const std::string& uid, const Start& start, const SandboxStatus& sandbox);
  void read_rules();
  void on_poll();

  bus::Ports ports_;
  kit::Client& client_;
  PolicyGateOptions options_;
  AddressKeeper addresses_;
  EnforcedRules rules_;
  std::map<std::string, Start> starts_;  // by uid
  bool store_found_ = false;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
