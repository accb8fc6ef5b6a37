// Jumps of the revision. Clients know a state by its number alone, so the numbers that a restore or
// a recovery has undone must not be used again: the next change gets a much higher one. Between
// jumps, revisions are dense.
#pragma once

#include <algorithm>
#include <cstdint>

namespace kubus::bus {

// A jump skips at least this many numbers, and its base, the last of them, is a multiple of
// kJumpUnit.
inline constexpr uint64_t kMinJump = 1'000'000, kJumpUnit = 1'000;

// Returns whether `next` can be the first revision of a jump from `last`.
constexpr bool is_jump(uint64_t last, uint64_t next) {
  return next > last && next - last > kMinJump && next % kJumpUnit == 1;
}

// Returns whether `next` can be the revision after `last`.
constexpr bool can_follow(uint64_t last, uint64_t next) {
  return next == last + 1 || is_jump(last, next);
}

// Returns the first revision of a jump from `last` at that time (unix ns). It comes from the clock,
// in microseconds: the undone revisions are unknown, and one backup may be restored twice. It stays
// below 2^53, because many JSON readers use doubles.
constexpr uint64_t jump_target(uint64_t last, int64_t now_ns) {
  constexpr int64_t kLatest = 8'000'000'000'000'000;   // in the year 2223
  constexpr uint64_t kWhenBehind = 1'000'000'000'000;  // 11 days
  auto clock = static_cast<uint64_t>(std::clamp<int64_t>(now_ns / 1000, 0, kLatest));
  // A clock that is behind the history still makes two restores differ.
  uint64_t from = clock > last ? clock : last + clock % kWhenBehind;
  return ((from + kMinJump) / kJumpUnit + 1) * kJumpUnit + 1;
}

}  // namespace kubus::bus
