// The one rule by which weighed suspects are blamed, whatever the evidence came from.
#pragma once

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/check.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/explanation/record/suspects.h"

namespace kubus::explanation {

// Puts the strongest first, and returns its strength.
inline Strength rank_suspects(std::vector<Suspect>* suspects) {
  std::ranges::stable_sort(*suspects, std::greater<>(), [](const Suspect& one) {
    return std::tuple(one.strength, !one.change.cleared, one.change.revision);
  });
  return suspects->empty() ? Strength::kNone : suspects->front().strength;
}

// Returns why the first of the ranked suspects can't be blamed; nullopt if it can. `rival`: the
// strength from which another suspect is as likely. `hidden`: the reader may not read all inputs.
inline std::optional<std::string> doubt_about(Reader& reader, const std::vector<Suspect>& ranked,
                                              Strength rival, bool hidden) {
  KUBUS_CHECK(!ranked.empty() && ranked[0].strength >= Strength::kDiffers);
  const Suspect& first = ranked[0];
  if (hidden && (first.strength == Strength::kDiffers || first.strength == Strength::kSeparates))
    return "An input that you may not read can have changed too, so none is blamed.";
  const auto rivals = std::count_if(ranked.begin() + 1, ranked.end(), [&](const Suspect& other) {
    // A mere difference doesn't clear a Job of the same release, whose run no undo reverts.
    if (rival == Strength::kOpen && other.change.act && other.strength >= rival) return true;
    return other.strength >= rival && !belong_together(reader, first.change, other.change);
  });
  if (rivals == 0) return std::nullopt;
  return fmt::format("The evidence doesn't separate {} changes, so none is blamed.", rivals + 1);
}

}  // namespace kubus::explanation
