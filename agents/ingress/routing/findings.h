// What the status of Gateways, routes and policies reports. Pure data.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace kubus::ingress {

// A condition without its time.
struct Finding {
  std::string type;
  bool holds = true;
  std::string reason, message = {};
  friend bool operator==(const Finding&, const Finding&) = default;
};

struct ListenerFindings {
  std::string name;
  std::vector<std::string> kinds;  // of the routes that it takes
  int attached_routes = 0;
  std::vector<Finding> conditions;
  friend bool operator==(const ListenerFindings&, const ListenerFindings&) = default;
};

struct GatewayFindings {
  std::vector<Finding> conditions;
  std::vector<ListenerFindings> listeners;
  bool served = false;                     // by this node
  std::optional<std::string> own_address;  // set if it requests one; "": none leads to it yet
  friend bool operator==(const GatewayFindings&, const GatewayFindings&) = default;
};

// What one of a route's parents reports.
struct ParentFindings {
  unsigned parent = 0;  // its place in spec.parentRefs
  std::vector<Finding> conditions;
  friend bool operator==(const ParentFindings&, const ParentFindings&) = default;
};

struct PolicyFindings {
  std::set<std::string> gateways;  // whose routes lead to its Services, as NAMESPACE/NAME
  std::vector<Finding> conditions;
  friend bool operator==(const PolicyFindings&, const PolicyFindings&) = default;
};

// By NAMESPACE/NAME.
struct Findings {
  std::map<std::string, GatewayFindings> gateways;
  std::map<std::string, std::vector<ParentFindings>> routes, grpc_routes;
  std::map<std::string, PolicyFindings> policies;
};

}  // namespace kubus::ingress
