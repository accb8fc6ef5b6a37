// Addresses to which the control plane must not connect on a user's behalf. Pure.
#pragma once

#include <string_view>

#include "schemas/lib/base/ip.h"

namespace kubus::ip {

// Returns the IPv4 address in a mapped, compatible, translated, NAT64 or 6to4 address, otherwise
// the address itself.
Address unmapped(const Address& address);

// With the IPv6 address of Amazon's metadata service, which isn't link-local as elsewhere.
inline constexpr std::string_view kLinkLocalRanges = "169.254.0.0/16,fe80::/10,fd00:ec2::254/128";

inline constexpr std::string_view kLoopbackUse = "a loopback address",
                                  kLinkLocalUse = "a link-local address";
// Returns such words for an unmapped address; "" for an ordinary one.
std::string_view special_use_of(const Address& address);

}  // namespace kubus::ip
