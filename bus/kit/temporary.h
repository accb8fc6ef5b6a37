// Tells which failures of a read pass by themselves.
#pragma once

#include "schemas/lib/base/result.h"

namespace kubus::kit {

// Whether the store was away or busy, so that the same request can succeed later.
inline bool is_temporary(const Error& error) {
  return error.code == Code::kTimeout || error.code == Code::kUnavailable ||
         error.code == Code::kTooManyRequests;
}

}  // namespace kubus::kit
