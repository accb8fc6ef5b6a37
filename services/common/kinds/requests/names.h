// The names by which components agree on routes and their requests.
#pragma once

#include <string_view>

namespace kubus::requests {

// A route is an Ingress or an HTTPRoute.
inline bool is_route(std::string_view resource) {
  return resource == "ingresses" || resource == "httproutes";
}

// Of a route; see parse_limits().
inline constexpr const char* kLimitsAnnotation = "kubus.io/request-limits";
// Nodes keep access logs while this IngressClass has this annotation with the value "on".
inline constexpr const char *kOwnClass = "kubus", *kAccessLogAnnotation = "kubus.io/access-log";
// A node that serves routes holds the Lease kube-system/ingress-ADDRESS.
inline constexpr std::string_view kServingLeasePrefix = "ingress-";
// The status of an Ingress that can't be served has a port with this and the reason as its error.
inline constexpr std::string_view kRefusalPrefix = "kubus.io/";
// Where a node keeps figures and access logs, in the kubelet's state directory.
inline constexpr const char* kFolder = "/requests";

}  // namespace kubus::requests
