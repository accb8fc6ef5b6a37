// The names for `--cloud-provider external`, with which a vendor's cloud controller manages nodes,
// routes and load balancers through the API.
#pragma once

#include <string_view>

namespace kubus::cloud_controller {

inline constexpr std::string_view kProvider = "external";
// Once a User has had this right, kProvider is the name of a provider on the bus, like any other.
inline constexpr std::string_view kBusRight = "provider:external";

inline constexpr std::string_view kTaint = "node.cloudprovider.kubernetes.io/uninitialized";
// The annotation of a Node with the address that the controller must find on its server.
inline constexpr std::string_view kProvidedAddress = "alpha.kubernetes.io/provided-node-ip";

// The Service that an administrator creates for a load balancer in front of the Ingress.
inline constexpr std::string_view kIngressService = "kube-system/kubus-ingress";

}  // namespace kubus::cloud_controller
