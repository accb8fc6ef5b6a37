// What the status of Gateways and HTTPRoutes reports. Pure data.
#pragma once

#include <map>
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
  bool takes_http_routes = true;
  int attached_routes = 0;
  std::vector<Finding> conditions;
  friend bool operator==(const ListenerFindings&, const ListenerFindings&) = default;
};

struct GatewayFindings {
  std::vector<Finding> conditions;
  std::vector<ListenerFindings> listeners;
  bool served = false;  // by this node
  friend bool operator==(const GatewayFindings&, const GatewayFindings&) = default;
};

// What one of a HTTPRoute's parents reports.
struct ParentFindings {
  unsigned parent = 0;  // its place in spec.parentRefs
  std::vector<Finding> conditions;
  friend bool operator==(const ParentFindings&, const ParentFindings&) = default;
};

// By NAMESPACE/NAME.
struct Findings {
  std::map<std::string, GatewayFindings> gateways;
  std::map<std::string, std::vector<ParentFindings>> routes;
};

}  // namespace kubus::ingress
