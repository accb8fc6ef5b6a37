// Measures the memory that an object holds.
#pragma once

#include <malloc.h>

#include <cstdint>
#include <memory>

namespace kubus::kit::testing {

// Destroys the object and returns the bytes that this frees. Returns 0 under a sanitizer, which has
// another allocator.
template <class T>
int64_t bytes_freed_by(std::unique_ptr<T> object) {
  auto before = static_cast<int64_t>(::mallinfo2().uordblks);
  object.reset();
  return before - static_cast<int64_t>(::mallinfo2().uordblks);
}

}  // namespace kubus::kit::testing
