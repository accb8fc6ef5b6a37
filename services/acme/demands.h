// The certificates that Ingresses and Gateways request, and the hosts that namespaces serve. Pure.
#pragma once

#include <map>
#include <vector>

#include "services/acme/orders.h"

namespace kubus::acme {

// All TLS entries that name one Secret.
struct Demand {
  Hosts hosts;
  std::set<ObjectKey> requesters;
  Failure refusal;
};

class Demands {
 public:
  // `domains`: those that the administrator allows, with all names below them.
  explicit Demands(std::vector<std::string> domains) : domains_(std::move(domains)) {}
  // Takes any Ingress, Gateway, HTTPRoute or GRPCRoute.
  void add(const Object& object);

  // An entry without a valid Secret is refused under the key of its Ingress or Gateway.
  const std::map<ObjectKey, Demand>& by_secret() const { return demands_; }
  // Returns the namespaces whose objects name the host, also by a wildcard. Leaves out routes
  // that are attached to one of `gateways`, and the objects with which their namespace shares it.
  std::set<std::string> namespaces_serving(const std::string& host,
                                           const std::set<ObjectKey>& gateways = {}) const;

 private:
  struct Server {
    std::string ns;
    bool is_ingress = false;  // its wildcards stand for only one part of a name
    std::vector<ObjectKey> parents = {};
    std::string lender = {};  // the namespace from which it has borrowed the host
  };
  void add_server(const Object& object);
  Failure check_host(const std::string& host, const std::string& field) const;

  std::vector<std::string> domains_;
  std::map<ObjectKey, Demand> demands_;
  std::multimap<std::string, Server> servers_;  // by host
};

}  // namespace kubus::acme
