// Finds the client's address behind load balancers and proxies, and passes it to backends. Pure.
#pragma once

#include <string>

#include "agents/ingress/config/frontends.h"

namespace kubus::ingress {

// Returns a network in CIDR notation as the pattern of an ACL. IPv4 networks are written as mapped
// addresses, because haproxy would also match 10.0.0.1 with the IPv6 clients of 2002:a00:1::/48.
std::string network_pattern(const std::string& network);

// Returns the options of a server line that leads to this node's own frontend.
std::string own_server_options(const Settings& settings);

// Returns the expression for the client's address in headers and reports.
std::string client_address(const Settings& settings);

// These return rules for a frontend, which needs them in this order.
std::string render_connection_rules(const Settings& settings);
std::string render_trust(const Settings& settings);
std::string render_forwarded_headers(const Frontend& frontend, const Settings& settings);

}  // namespace kubus::ingress
