// Enforces NetworkPolicies for the Pods of this node: follows policies, the Pods and the
// AddressSets that concern them, and keeps the kernel's table up to date. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agents/proxy/policy/address_sets.h"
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
  // Called with the whole table some seconds after it changed, to keep it for a start without a
  // bus; "" : there is no table. May be empty.
  std::function<void(std::string whole)> keep;
  // Called to write that copy if the kernel loses the table before the policies are known. May be
  // empty.
  std::function<void()> restore = {};
};

class Enforcer {
 public:
  Enforcer(bus::Ports ports, Dataplane& dataplane, EnforcerOptions options);
  Enforcer(const Enforcer&) = delete;

  uint64_t transactions() const { return writer_.stats().transactions; }
  size_t address_sets() const { return local_ ? local_->sets.size() : 0; }

 private:
  // Exists only while there are policies.
  struct Local {
    Local(Enforcer* owner, const std::string& node);
    kit::Informer pods, nodes;
    AddressSets sets;
  };
  struct Known {
    std::map<ip::Family, std::string> addresses;  // empty: not reported yet
    Isolation isolation;
    bool terminating = false;
    friend bool operator==(const Known&, const Known&) = default;
  };

  void on_policy(const kit::Informer::Change& change);
  void on_pod(const kit::Informer::Change& change);
  void arm_changed();

  std::string next_commands(bool whole);
  std::string remove_table(bool whole);
  bool update_pods();
  void follow_sets();
  bool has_addresses();
  PolicyRules rules(ip::Family family) const;
  AddressLookup lookup() const;
  std::string pod_range(ip::Family family) const;
  std::string whole_tables() const;
  void keep() const;

  bus::Ports ports_;
  EnforcerOptions options_;
  kit::Client client_;
  kit::Informer policies_;
  std::map<std::string, std::map<std::string, policy::Policy>> by_namespace_;
  std::unique_ptr<Local> local_;
  std::map<std::string, Known> pods_;  // by "namespace/name"
  std::set<std::string> dirty_;        // Pods
  std::set<std::string> dirty_sets_;   // AddressSets
  bool changed_ = false;               // anything else that the rules depend on
  std::optional<bus::Instant> incomplete_since_;
  std::optional<ip::Range> node_pods_;  // as in the kernel's table
  std::vector<PolicyRules> current_;    // the kernel's, for each family; empty: it has no table
  RuleWriter writer_;
};

}  // namespace kubus::proxy
