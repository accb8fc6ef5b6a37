// The chains that all Services share, and how they are linked to those of the kernel. Pure.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "agents/proxy/dataplane.h"

namespace kubus::proxy {

// The shared chains, without the prefix. Names of chains have up to 28 characters.
inline constexpr const char* kServices = "SERVICES";      // nat: before routing
inline constexpr const char* kMasquerade = "MASQUERADE";  // nat: after routing
inline constexpr const char* kOutside = "OUTSIDE";  // nat: marks clients in none of the Pod ranges
inline constexpr const char* kChecks = "CHECKS";    // filter: new connections
inline constexpr const char* kRefuse = "REFUSE";    // filter
inline constexpr const char* kAddresses = "ADDRESSES";  // nat and filter: entries of Services
inline constexpr const char* kNodePorts = "NODEPORTS";  // nat and filter: entries of NodePorts

// A name for a chain: letters and digits that depend on the text alone.
std::string short_hash(const std::string& text, size_t length);
// The prefix of a cluster's chains. `name`: as of its nftables table.
std::string chain_prefix(const std::string& name);

// The first line of commands that write all rules, a comment: the chains of the kernel must be
// known to run them, see replacement().
inline constexpr std::string_view kWhole = "# all chains\n";

// The declarations and rules of the shared chains in the table "nat" or "filter".
std::string shared_chains(const std::string& table, const RuleOptions& options);

// Returns the commands that replace all chains of this prefix by those of `whole`, or remove them
// if it is empty. `saved`: the output of iptables-save.
std::string replacement(const std::string& prefix, const std::string& saved,
                        const std::string& whole);

// Returns commands that change nothing, and fail unless the kernel uses the chains.
std::string link_check(const std::string& prefix);

}  // namespace kubus::proxy
