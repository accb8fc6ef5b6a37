// For calls that fail only if the judge or its machine is broken.
#pragma once

#include <stdexcept>

#include "schemas/lib/base/result.h"

namespace kubus::sim::pools {

inline void must(const Status& status) {
  if (!status) throw std::runtime_error(status.error().message);
}

template <class T>
T must(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message);
  return *std::move(result);
}

}  // namespace kubus::sim::pools
