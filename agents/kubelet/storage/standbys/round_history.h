// The rounds that the files of a pool have gone through. It is stored in the pool, so it goes back
// in time with the files, and then lacks a round that a standby has. Pure.
//
// A round's name is RANDOM-SERIES-NUMBER. Each source begins a random series when its kubelet
// starts, so a source that has gone back can't reach a lost round by counting on. Release 0.4.0
// names its rounds by UUIDs, and accepts any name.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::kubelet {

std::string round_name(std::string_view random, std::string_view series, int64_t number);
bool is_numbered_round(std::string_view round);

class RoundHistory {
 public:
  // Beyond this, the oldest series are dropped, and all rounds before the rest count as included.
  static constexpr size_t kMaxSeries = 256;

  // Skips lines that aren't numbered rounds.
  explicit RoundHistory(std::string_view text);
  std::string text() const;

  bool includes(std::string_view round) const;
  int64_t next_number() const;
  // Also adds the earlier rounds of its series. Returns whether the history has changed.
  bool add(const std::string& round);

 private:
  std::vector<std::string> rounds_;  // the last one of each series, in the order of their numbers
};

}  // namespace kubus::kubelet
