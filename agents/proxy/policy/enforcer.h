// Enforces NetworkPolicies and the rule `network` of confined namespaces for the Pods of this node:
// follows policies, Namespaces, the Pods and the AddressSets that concern them, and keeps the
// kernel's table up to date. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agents/proxy/policy/address_sets.h"
#include "agents/proxy/policy/holders.h"
#include "agents/proxy/policy/ruleset.h"
#include "agents/proxy/rule_writer.h"

namespace kubus::proxy {

struct EnforcerOptions {
  kit::ClientOptions client;
  std::string node;
  std::string table;           // name of the nftables table
  std::string bridge;          // of this node's Pods; "" : none
  std::string ipv6_pods = {};  // as in Surroundings
  std::string services = {};   // the cluster's IPv4 range of Services
  std::optional<IngressController> ingress = {};
  InternalRanges internal = {};
  // Called with the whole table, to keep it for a start without a bus: at once after the rules of
  // a Pod changed, and some seconds after other changes. "" : there is no table. May be empty.
  std::function<void(std::string whole)> keep;
  // Called to write that copy if the kernel loses the table before the policies are known. May be
  // empty.
  std::function<void()> restore = {};
  // Returns the kubelet's record of addresses. Called at least once a second while there are
  // policies. May be empty.
  std::function<pod_network::AddressedPods()> recorded = {};
  // Called with the Pods that the kernel's rules know, after they changed. May be empty.
  std::function<void(const pod_network::AddressedPods&)> enforced = {};
};

// Returns the Pods that a copy from `keep` knows. Copies of earlier releases name none.
pod_network::AddressedPods pods_in_copy(std::string_view copy);

class Enforcer {
 public:
  Enforcer(bus::Ports ports, Dataplane& dataplane, EnforcerOptions options);
  Enforcer(const Enforcer&) = delete;

  uint64_t transactions() const { return writer_.stats().transactions; }
  size_t address_sets() const { return local_ ? local_->sets.size() : 0; }

 private:
  // Exists only while there are policies or confined namespaces.
  struct Local {
    Local(Enforcer* owner, const std::string& node);
    kit::Informer pods, nodes;
    AddressSets sets;
    std::unique_ptr<bus::Timer> record_timer;
  };

  void on_namespace(const kit::Informer::Change& change);
  void on_policy(const kit::Informer::Change& change);
  void update_policy(const std::string& ns, const std::string& name);
  void mark_pods(const std::string& ns);
  void on_pod(const kit::Informer::Change& change);
  void arm_changed();

  std::string next_commands(bool whole);
  Suspects suspects();
  std::string trial(const std::set<std::string>& accepted) const;
  std::string remove_table(bool whole);
  StoredPod stored_pod(const Object& pod, const PoliciesByNamespace& policies) const;
  bool update_pods();
  bool update_record();
  void follow_sets();
  bool has_addresses();
  std::vector<PolicyRules> rules(const AddressHolders& holders) const;
  AddressLookup lookup() const;
  std::string pod_range(ip::Family family) const;
  std::string whole_tables(const std::vector<PolicyRules>& families) const;
  void on_enforced();
  void keep_addresses();
  void keep() const;

  bus::Ports ports_;
  EnforcerOptions options_;
  kit::Client client_;
  kit::Informer policies_, namespaces_;
  std::set<std::string> confined_;  // namespaces
  PoliciesByNamespace by_namespace_;
  std::unique_ptr<Local> local_;
  StoredPods pods_;
  pod_network::AddressedPods recorded_;
  std::set<std::string> dirty_;       // Pods
  std::set<std::string> dirty_sets_;  // AddressSets
  bool changed_ = false;              // anything else that the rules depend on
  std::optional<bus::Instant> incomplete_since_;
  bool unkept_addresses_ = false;
  std::optional<ip::Range> node_pods_;  // as in the kernel's table
  std::vector<PolicyRules> current_;    // the kernel's, for each family; empty: it has no table
  pod_network::AddressedPods ruled_;    // the Pods that `current_` knows
  bool unreported_ = false;             // `current_` was built again since on_enforced()
  RuleWriter writer_;
};

}  // namespace kubus::proxy
