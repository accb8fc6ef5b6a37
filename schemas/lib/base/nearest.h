// Suggestions for mistyped words.
#pragma once

#include <algorithm>
#include <numeric>
#include <string>
#include <string_view>
#include <vector>

namespace kubus {

// Counts the insertions, deletions, replacements and swaps of neighbours that turn `a` into `b`.
inline size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<size_t> older(b.size() + 1), old(b.size() + 1), row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 1; i <= a.size(); ++i) {
    older.swap(old);
    old.swap(row);
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({old[j] + 1, row[j - 1] + 1, old[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        row[j] = std::min(row[j], older[j - 2] + 1);
    }
  }
  return row[b.size()];
}

// Returns the first of the most similar words, or else the first that starts with `typed`; "" if
// none is similar.
inline std::string nearest_word(std::string_view typed, const std::vector<std::string>& words) {
  std::string best;
  size_t limit = std::max<size_t>(1, typed.size() / 3) + 1;
  for (const std::string& word : words) {
    if (size_t distance = edit_distance(typed, word); distance < limit) {
      limit = distance;
      best = word;
    }
  }
  if (!best.empty() || typed.size() < 3) return best;
  auto longer = std::ranges::find_if(words, [&](const auto& w) { return w.starts_with(typed); });
  return longer == words.end() ? "" : *longer;
}

// Returns "; did you mean "pods"?" for the end of an error's message, or "" for no word.
inline std::string did_you_mean(std::string_view word) {
  return word.empty() ? "" : std::string("; did you mean \"").append(word).append("\"?");
}

}  // namespace kubus
