// How a component reports that it keeps failing to list a kind, and so does no work.
#pragma once

namespace kubus::bus {

// An annotation of a leader's Lease with the error. The store derives ComponentStatuses from it.
inline constexpr const char* kListFailureAnnotation = "kubus.io/list-failure";
// A gauge with the label `resource`, which `kubus doctor` reads.
inline constexpr const char* kFailingListsMetric = "kubus_failing_lists";

}  // namespace kubus::bus
