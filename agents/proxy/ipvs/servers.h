// The rules of all Services as virtual servers of IPVS. Pure.
//
// The commands are lines for three programs: iproute2 ("ip …"), nftables, and the servers as
// ipvsadm-restore reads them ("-A -t 10.96.0.9:80 -s rr").
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "agents/proxy/dataplane.h"

namespace kubus::proxy {

// Of the routes that make addresses of Services local.
inline constexpr const char* kRouteProtocol = "201";
std::string ipvs_table(const std::string& name);

class VirtualServers : public Ruleset {
 public:
  // `node_addresses`: where NodePorts are served.
  VirtualServers(RuleOptions options, std::vector<std::string> node_addresses)
      : options_(std::move(options)), node_addresses_(std::move(node_addresses)) {}

  void set(const std::string& service, const std::vector<Frontend>& frontends) override;
  std::string changes() override;
  std::string whole() override;
  std::string text() const override;
  size_t size() const override { return claims_.size(); }
  std::unique_ptr<Ruleset> blank() const override {
    return std::make_unique<VirtualServers>(options_, node_addresses_);
  }

 private:
  struct Server {
    std::string service;  // that wants it
    std::string options;
    std::set<std::string> endpoints;
  };
  using Servers = std::map<std::string, Server>;  // by "-t ADDRESS:PORT"
  Servers servers_of(const std::string& service, const std::vector<Frontend>& frontends) const;
  void drop(const std::string& service, const std::string& key);

  RuleOptions options_;
  std::vector<std::string> node_addresses_;
  std::map<std::string, std::vector<Server>> claims_;  // the first has it
  std::map<std::string, std::set<std::string>> keys_;  // by Service
  std::set<std::string> changed_;                      // keys
  Servers written_;
};

}  // namespace kubus::proxy
