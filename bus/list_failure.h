// How a component reports that it keeps failing to list a kind, apply rules or write a status.
#pragma once

namespace kubus::bus {

// An annotation of a leader's Lease with the error. The store derives ComponentStatuses from it.
inline constexpr const char* kListFailureAnnotation = "kubus.io/list-failure";
// A gauge with the label `resource`, which `kubus doctor` reads.
inline constexpr const char* kFailingListsMetric = "kubus_failing_lists";
// A gauge with the label `what`, which `kubus doctor` reads too: 1 while an agent's last
// kFailuresReported attempts to apply its rules have failed.
inline constexpr const char* kFailingRulesMetric = "kubus_failing_rules";
inline constexpr const char* kFailingRulesHelp = "1 while rules can't be applied.";
// A gauge with the label `resource`: the objects whose last write of the status was refused.
inline constexpr const char* kRefusedStatusesMetric = "kubus_refused_statuses";
inline constexpr int kFailuresReported = 5;

}  // namespace kubus::bus
