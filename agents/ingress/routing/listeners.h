// The listeners of Gateways: which of them can be served, and which routes may use them. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/ingress/routing/findings.h"
#include "agents/ingress/routing/gateways.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::ingress {

struct Listener {
  std::string gateway;  // NAMESPACE/NAME
  Object object;        // the Gateway
  std::string name;
  uint16_t port = 0;
  bool tls = false;
  std::string host;     // as in Model: lower case, ".example.com" for a wildcard, "" for all
  bool served = false;  // it has a port, and takes the requests for its host
  bool closed = false;  // it refuses them all
  ListenerFindings findings;
  std::vector<TlsSecret> certificates;
  std::optional<ClientGuard> client;
  std::set<std::string> route_hosts;  // for which its routes get requests
  // The namespaces of its routes: a single one, those with these labels, or all.
  std::optional<std::string> only_namespace;
  std::optional<selectors::LabelSelector> namespaces;
};

// As in Model, from the host names of the Gateway API.
std::string host_of(std::string_view hostname);

// Returns those of all Gateways, oldest first.
std::vector<Listener> find_listeners(const GatewayObjects& objects, const Sources& sources,
                                     const NodePorts& ports);

bool admits(const Listener& listener, const Object& route, const GatewayObjects& objects);

}  // namespace kubus::ingress
