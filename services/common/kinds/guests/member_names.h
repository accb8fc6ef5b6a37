// The names that no guest gets a certificate for, although no Node has them.
#pragma once

namespace kubus::guests {

// An annotation of the ClusterSettings with the host names in the members' certificates of the API,
// separated by commas. Each member adds its own while guests are on.
inline constexpr const char* kMemberHostNames = "kubus.io/member-host-names";

}  // namespace kubus::guests
