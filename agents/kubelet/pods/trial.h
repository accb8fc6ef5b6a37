// The Pods that a trial of a backup doesn't run, because they could have an effect outside it.
// Pure.
#pragma once

#include <string_view>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

// kInvalid names the field. The volumes of claims are checked when they are mounted.
Status refusal_in_trial(const Object& pod);
// Returns that error for something else that a Pod has.
Error refused_in_trial(std::string_view what);

}  // namespace kubus::kubelet
