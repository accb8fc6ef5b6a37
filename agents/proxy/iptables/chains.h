// The rules of all Services as chains of iptables, in the language of iptables-restore. Pure.
//
// Each frontend is an entry in a chain that all Services share, and a chain of its own that picks
// an endpoint. So a change writes a few chains, but a new connection passes all entries.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agents/proxy/dataplane.h"

namespace kubus::proxy {

class Chains : public Ruleset {
 public:
  explicit Chains(RuleOptions options);
  void set(const std::string& service, const std::vector<Frontend>& frontends) override;
  std::string changes() override;
  std::string whole() override;
  std::string text() const override;
  size_t size() const override;
  std::unique_ptr<Ruleset> blank() const override { return std::make_unique<Chains>(options_); }

  // Rules of one Service in one kernel table.
  struct Part {
    std::map<std::string, std::vector<std::string>> chains;  // its own
    std::set<std::pair<std::string, std::string>> entries;   // in shared chains: chain and rule
  };
  struct Rules {
    Part nat, filter;
  };

 private:
  RuleOptions options_;
  std::string prefix_;  // of all chains
  std::map<std::string, Rules> by_service_;
  std::map<std::string, Rules> before_;  // of changed Services: what the kernel has
};

}  // namespace kubus::proxy
