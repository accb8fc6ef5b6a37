// The names by which components agree on routes and their requests.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "schemas/lib/schema/registry.h"

namespace kubus::requests {

inline constexpr std::array<std::string_view, 3> kRouteResources = {"ingresses", "httproutes",
                                                                    "grpcroutes"};

inline bool is_route(std::string_view resource) {
  return std::ranges::count(kRouteResources, resource) > 0;
}

// Returns the built-in kind of a route. An unknown resource counts as "httproutes".
inline const schema::KindInfo& route_kind(std::string_view resource) {
  if (resource == "ingresses") return schema::builtin_kind("networking.k8s.io", resource);
  return schema::builtin_kind("gateway.networking.k8s.io",
                              is_route(resource) ? resource : "httproutes");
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
