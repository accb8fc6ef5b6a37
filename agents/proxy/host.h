// This machine: its addresses, and kernel settings that Services need.
#pragma once

#include <set>
#include <string>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::proxy {

// Enables packet forwarding, and netfilter for packets between Pods on one bridge: without that,
// replies from a Service's Pod to a Pod beside it keep the wrong source address. kUnavailable: a
// setting can't be changed.
Status prepare_host(bool dual_stack);

// Returns the addresses of this machine's interfaces.
std::set<ip::Address> own_addresses();

// Whether the setting in this file of /proc/sys is other than 0.
bool is_set(const std::string& path);
// Returns false if the kernel refuses the value.
bool change_setting(const std::string& path, const std::string& value);

}  // namespace kubus::proxy
