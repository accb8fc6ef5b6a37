// The ports of the cluster's DNS at the address of the Service kube-dns.
#pragma once

#include <cstdint>

namespace kubus::pod_network {

inline constexpr uint16_t kDnsPort = 53;
// A node's DNS agent listens here, and its proxy translates kDnsPort to it. A socket on port 53
// would keep every other program from listening on that port of all addresses.
inline constexpr uint16_t kOwnDnsPort = 4253;

// This file in the DNS agent's state directory has the process id of a stand-in, which holds these
// ports while the machine's components restart. The next agent removes it once it answers.
inline constexpr const char* kDnsStandInFile = "/stand-in";

}  // namespace kubus::pod_network
