// The scheduler's part of the status of a Pod without a node: the condition PodScheduled=False and
// the nominated node.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::scheduler {

inline constexpr std::string_view kUnschedulable = "Unschedulable";
inline constexpr std::string_view kSchedulerError = "SchedulerError";
inline constexpr std::string_view kSchedulingGated = "SchedulingGated";

struct Verdict {
  std::string reason;
  std::string message;
  std::string nominated;  // status.nominatedNodeName; "" : none
  friend bool operator==(const Verdict&, const Verdict&) = default;
};

// Whether the Pod's status has the verdict.
bool has_verdict(const Object& pod, const Verdict& verdict);
// Returns a JSON merge patch of the Pod's status with the verdict. It replaces the list of
// conditions, so it must be sent with the Pod's revision.
std::string verdict_patch(const Object& pod, const Verdict& verdict, int64_t now_unix_seconds);

}  // namespace kubus::scheduler
