// All objects that the configuration comes from. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agents/ingress/routing/gateways.h"

namespace kubus::ingress {

// A copy stays as it is while the cluster changes, except for Services and Namespaces.
struct Inputs {
  std::vector<Object> ingresses;
  GatewayObjects gateways;
  NodePorts ports;
  std::function<Object(const std::string&)> service;  // as in Sources
  std::function<std::vector<Object>(const std::string&)> slices;
  std::map<std::string, NamedSecret> secrets;  // all that these objects name, by NAMESPACE/NAME
  HostRights hosts;
  std::map<std::string, Object> authorities;  // ConfigMaps, by NAMESPACE/NAME
  bool extends_annotations = false;
  std::string default_certificate;  // a key of `secrets`; "": none
};

// Returns the routes of Ingresses and Gateways with their certificates. `findings` may be null.
Routing route_all(const Inputs& inputs, const Exclusions& exclusions, Findings* findings);

// Returns each object after those without which it adds nothing, and otherwise the oldest first.
std::vector<Suspect> suspects_in(const Inputs& inputs);

}  // namespace kubus::ingress
