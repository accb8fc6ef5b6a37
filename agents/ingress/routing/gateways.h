// Turns Gateways, HTTPRoutes and GRPCRoutes, with the objects that they name, into routes. Pure.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agents/ingress/routing/findings.h"
#include "agents/ingress/routing/ingresses.h"
#include "schemas/lib/object.h"

namespace kubus::ingress {

struct GatewayObjects {
  std::vector<Object> gateways;  // of this controller's classes
  std::vector<Object> routes;    // of both kinds
  std::vector<Object> grants;
  std::function<Object(std::string_view)> ns;  // empty if it doesn't exist
  std::vector<Object> policies = {};
  // By the NAMESPACE/NAME of each Gateway that requests an address of its own; "": it has none yet.
  std::map<std::string, std::string> own_addresses = {};
  std::set<std::string> unplaced = {};  // such addresses for which no node answers yet
};

struct NodePorts {
  std::string address;
  uint16_t http = 80, https = 443;          // those for Ingresses
  std::set<uint16_t> busy;                  // used by other programs
  std::set<uint16_t> busy_everywhere = {};  // also at the Gateways' own addresses
};

inline bool is_grpc_route(const Object& route) {
  return route.kind().builtin_resource() == "grpcroutes";
}

// The ports of the listeners other than those for Ingresses.
std::set<uint16_t> further_ports(const std::vector<Object>& gateways, const NodePorts& ports);

// Adds to the routes of Ingresses, which come first where both have the same host and path.
Findings route_gateways(const GatewayObjects& objects, const Sources& sources,
                        const NodePorts& ports, Routing* to);

}  // namespace kubus::ingress
