// Recognizes snapshots with writes that a failover has lost. Only a name may choose them. Pure.
#pragma once

#include <algorithm>
#include <vector>

#include "services/common/kinds/storage/moves.h"

namespace kubus::cli {

// Whether the claim's files on `node` were, at that time, ahead of the copy that has replaced them.
// `all`: the moves of the claim's namespace.
inline bool has_lost_writes(const std::vector<moves::Move>& all, std::string_view claim,
                            std::string_view node, int64_t time) {
  auto has_switched = [&](const moves::Move& move) {
    return move.phase == moves::kSucceeded && move.has_claim(claim);
  };
  return std::ranges::any_of(all, [&](const moves::Move& away) {
    auto has_returned = [&](const moves::Move& back) {
      return has_switched(back) && back.target == node && back.phase_time >= away.phase_time &&
             back.phase_time <= time;
    };
    return has_switched(away) && away.failover && away.source == node && time >= away.copy.time &&
           std::ranges::none_of(all, has_returned);
  });
}

}  // namespace kubus::cli
