// The parameter `search`: a text matches if it has all the words, in any case.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/strings.h"

namespace kubus::gateway::history {

inline std::vector<std::string> search_words(std::string_view search) {
  std::vector<std::string> words = split(to_lower(search), ' ');
  std::erase(words, "");
  return words;
}

inline bool has_words(std::string_view text, const std::vector<std::string>& words) {
  std::string lower = to_lower(text);
  return std::ranges::all_of(
      words, [&](const std::string& word) { return lower.find(word) != std::string::npos; });
}

}  // namespace kubus::gateway::history
