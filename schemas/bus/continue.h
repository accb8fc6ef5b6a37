// What clients of the store may know about the continue tokens of lists, which consist of letters,
// digits, '-' and '_'.
#pragma once

namespace kubus::wire {

// In front of a token: continue behind the same object, but with the present state.
inline constexpr char kContinueAtPresent = '~';

}  // namespace kubus::wire
