// Which Gateways get an IPv4 address of their own from the range for load balancers. kubus-cloud
// assigns it in a LoadBalancerAddress, and the Ingress serves the Gateway only there. Pure.
#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object.h"

namespace kubus::gateways {

// An annotation with the value "true". On a Gateway or its class, it requests an address.
// On the Lease of a serving node, it shows that the node can serve them, unlike a node of 0.3.0.
inline constexpr const char* kOwnAddresses = "kubus.io/own-addresses";

struct AddressRange {
  std::vector<ip::Range> ranges;  // for load balancers
  std::set<std::string> nodes;    // addresses that select a node, even inside the ranges
};

// Returns the first value of spec.addresses that is in the range; "" if any selects a node.
inline std::string requested_address(const Object& gateway, const AddressRange& range) {
  const auto* spec = gateway.as<gateway::v1::Gateway>()->spec();
  std::string first;
  for (const auto* entry : Elements(get(spec, &gateway::v1::GatewaySpec::addresses))) {
    std::string value = string_of(entry->value());
    if (range.nodes.contains(value)) return "";
    auto address = ip::parse_address(value);
    if (!address || address->family != ip::Family::kV4 || !first.empty()) continue;
    if (std::ranges::any_of(range.ranges, [&](const auto& r) { return r.contains(*address); }))
      first = value;
  }
  return first;
}

// `its_class` may be empty. Values that select nodes take precedence over the annotation.
inline bool requests_own_address(const Object& gateway, const Object& its_class,
                                 const AddressRange& range) {
  if (!its_class) return false;
  const auto* of_class = its_class.as<gateway::v1::GatewayClass>()->spec();
  const auto* spec = gateway.as<gateway::v1::Gateway>()->spec();
  if (!spec || !of_class || text_of(of_class->controller_name()) != "kubus.io/ingress")
    return false;
  for (const auto* entry : Elements(spec->addresses())) {
    if (!text_of(entry->value()).empty()) return !requested_address(gateway, range).empty();
  }
  return gateway.annotation(kOwnAddresses) == "true" ||
         its_class.annotation(kOwnAddresses) == "true";
}

}  // namespace kubus::gateways
