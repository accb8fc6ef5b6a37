// The conditions of `kubus wait --for`. Pure.
#pragma once

#include <functional>
#include <string>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::cli {

// Parses "condition=Ready", "condition=Ready=false", "jsonpath={.status.phase}=Running",
// "jsonpath=.status.podIP" (any value), "delete" or "create". The result tests the current object,
// which is empty if there is none. kBadRequest lists these forms.
Result<std::function<bool(const Object&)>> parse_condition(const std::string& text);

}  // namespace kubus::cli
