// The names of the gateway that answers in place of the guests' kubelets (services/gateway/guests).
#pragma once

namespace kubus::guests {

// In kube-system. It has the same annotations for byte streams as one of our Nodes.
inline constexpr const char* kStandInLease = "kubus-guests";
// The name in its client certificate. It has no rights but those to the API of guests' kubelets.
inline constexpr const char* kStandInUser = "system:kubus-guest-client";

}  // namespace kubus::guests
