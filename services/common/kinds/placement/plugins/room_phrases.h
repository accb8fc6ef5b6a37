// The reasons of a node without room, which explanations search for. The rules of
// schemas/lib/base/phrases.h apply.
#pragma once

namespace kubus::phrase {

inline constexpr const char* kTooManyPods = "Too many pods";
inline constexpr const char* kInsufficient = "Insufficient ";

}  // namespace kubus::phrase
