// The one table by which candidates are ranked and graded. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "services/history/explanation/record/suspects.h"

namespace kubus::explanation {

// A release, or "nobody changed anything".
struct Candidate {
  std::vector<Suspect> changes;  // the most telling first; none: nobody
  Hints hints;

  bool is_nobody() const { return changes.empty(); }
  int score() const;
};

enum class Grade : uint8_t {
  kBestGuess,
  kLikely,  // it is clearly ahead of all others
};

// Puts the best first, and returns its grade. `candidates` has nobody exactly once.
Grade rank(std::vector<Candidate>* candidates);

// Both are sentences.
struct Doubt {
  std::string_view reason, confirmation;
};
// Returns what keeps the first of the ranked candidates from being likely.
Doubt doubt_in(const std::vector<Candidate>& ranked);

}  // namespace kubus::explanation
