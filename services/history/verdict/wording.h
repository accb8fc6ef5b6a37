// The words of a good verdict by which `compose up` sees that a Guard has no remark.
#pragma once

namespace kubus::verdict {

inline constexpr const char* kRolloutsFinished = "the rollouts have finished";
inline constexpr const char* kNoRiseOfFailures = "no clear rise of failures";

}  // namespace kubus::verdict
