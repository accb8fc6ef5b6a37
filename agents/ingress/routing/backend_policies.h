// Which BackendTLSPolicy applies to a port of a Service, and what it demands. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/ingress/routing/findings.h"
#include "agents/ingress/routing/ingresses.h"

namespace kubus::ingress {

struct BackendPolicy {
  std::string name;               // NAMESPACE/NAME
  std::optional<BackendTls> tls;  // not set: it is invalid, and its targets get no requests
  Finding accepted, resolved;
};

class BackendPolicies {
 public:
  BackendPolicies(std::vector<Object> policies, const Sources& sources);

  // Returns the oldest policy for the port, or else for the entire Service; null if there is none.
  const BackendPolicy* find(const std::string& service, const std::string& port_name) const;
  // Reports the Gateway in the status of all policies for these Services.
  void add_ancestor(const std::string& gateway, const std::set<std::string>& services,
                    Findings* to) const;

 private:
  struct Target {
    std::string port_name;  // "": all ports
    size_t policy = 0;      // an index of policies_
  };

  void add_target(const std::string& service, const std::string& port_name, const Sources& sources);

  std::vector<BackendPolicy> policies_;
  std::map<std::string, std::vector<Target>> targets_;  // by Service, the oldest first
};

}  // namespace kubus::ingress
