#include "agents/kubelet/storage/standbys/round_history.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kubelet {
namespace {

struct RoundPlace {
  std::string_view series;
  int64_t number = 0;  // 0: the round isn't numbered
};

RoundPlace place_of_round(std::string_view round) {
  constexpr int64_t kMaxNumber = INT64_MAX / 2;
  take_until(&round, '-');
  const std::string_view series = take_until(&round, '-');
  const int64_t number = parse_integer<int64_t>(round).value_or(0);
  if (series.empty() || number <= 0 || number > kMaxNumber) return {};
  return {series, number};
}

}  // namespace

std::string round_name(std::string_view random, std::string_view series, int64_t number) {
  return fmt::format("{}-{}-{}", random, series, number);
}

bool is_numbered_round(std::string_view round) {
  return place_of_round(round).number != 0;
}

RoundHistory::RoundHistory(std::string_view text) {
  while (!text.empty()) {
    const std::string_view line = take_until(&text, '\n');
    if (is_numbered_round(line)) rounds_.emplace_back(line);
  }
}

std::string RoundHistory::text() const {
  std::string out;
  for (const std::string& round : rounds_) out += round + "\n";
  return out;
}

bool RoundHistory::includes(std::string_view round) const {
  const RoundPlace wanted = place_of_round(round);
  if (wanted.number == 0) return false;
  for (const std::string& last : rounds_) {
    const RoundPlace place = place_of_round(last);
    // A virtual machine that returns to a snapshot of its memory repeats a number in its series.
    if (place.series == wanted.series) return wanted.number < place.number || round == last;
  }
  return rounds_.size() >= kMaxSeries && wanted.number <= place_of_round(rounds_.front()).number;
}

int64_t RoundHistory::next_number() const {
  return rounds_.empty() ? 1 : place_of_round(rounds_.back()).number + 1;
}

bool RoundHistory::add(const std::string& round) {
  if (!is_numbered_round(round) || includes(round)) return false;
  const std::string_view series = place_of_round(round).series;
  std::erase_if(rounds_, [&](const auto& last) { return place_of_round(last).series == series; });
  rounds_.push_back(round);
  std::ranges::stable_sort(rounds_, {}, [](const auto& one) { return place_of_round(one).number; });
  if (rounds_.size() > kMaxSeries) rounds_.erase(rounds_.begin());
  return true;
}

}  // namespace kubus::kubelet
