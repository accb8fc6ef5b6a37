// The rules for the cluster's list of added Pod ranges
// (services/common/host/node/pod_network/added_ranges.h).
#pragma once

#include <string>
#include <string_view>

#include "services/store/allocator/allocator.h"

namespace kubus::store {

// Returns why the list can't change from `before` to `now`; "" if it can.
std::string check_added_ranges(std::string_view before, std::string_view now,
                               const ClusterAllocator& allocator, const View& view);

}  // namespace kubus::store
