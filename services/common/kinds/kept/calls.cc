#include "services/common/kinds/kept/calls.h"

namespace kubus::kept {

Status check_measures_calls(const Object& node) {
  const auto state = node.annotation(kCallsAnnotation);
  if (state == kCallsOn) return {};
  if (!state)
    return Error(Code::kUnavailable, "it runs an earlier release, which measures no calls");
  if (state == kCallsOff)
    return Error(
        Code::kUnavailable,
        "calls aren't measured; turn that on with `kubus up --restart --measure-calls on`");
  return Error(Code::kUnavailable, "it can't measure calls: " + std::string(*state));
}

}  // namespace kubus::kept
