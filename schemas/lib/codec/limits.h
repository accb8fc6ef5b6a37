// Limits of the decoders. Internal to this folder.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "schemas/lib/base/utf8.h"

namespace kubus::codec {

constexpr size_t kMaxNesting = 200;
// Each problem repeats its path, so without these two a small text could have huge problems.
constexpr size_t kMaxProblems = 100;
constexpr size_t kMaxProblemPath = 1024;

inline std::string too_deep() {
  return "nested too deeply; the limit is " + std::to_string(kMaxNesting) + " levels";
}

// Returns up to kMaxProblemPath bytes of a path, in entire characters.
inline std::string_view start_of(std::string_view path) {
  return utf8_prefix(path, kMaxProblemPath);
}

}  // namespace kubus::codec
