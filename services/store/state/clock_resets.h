// Where the times in the history step back. A change has the time of the store's clock, so a clock
// that is set back, or a new leader with another clock, starts a new run of ascending times.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "services/store/state/encoding.h"

namespace kubus::store {

// After a step back of up to this length, the history's time waits for the clock instead.
inline constexpr int64_t kMaxClockWaitNs = 10'000'000'000;

// The note that lists the first revision of each run but the first: u64, ascending.
inline constexpr std::string_view kClockResetsNote = "clock-resets";

inline std::vector<Revision> clock_resets_in(ByteView note) {
  std::vector<Revision> out;
  for (size_t at = 0; at + sizeof(uint64_t) <= note.size(); at += sizeof(uint64_t))
    out.emplace_back(read_u64(note, at));
  return out;
}

// Returns the note's value with one more revision. Keeps the newest 256.
inline std::string with_clock_reset(std::string_view resets, uint64_t revision) {
  constexpr size_t kMaxBytes = 256 * sizeof(uint64_t);
  if (resets.size() >= kMaxBytes) resets.remove_prefix(sizeof(uint64_t));
  return with_u64(std::string(resets), revision);
}

}  // namespace kubus::store
