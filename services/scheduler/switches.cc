#include "services/scheduler/switches.h"

#include <algorithm>

#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::scheduler {

void Switches::on_move(const Object& before, const Object& now) {
  const std::string ns((now ? now : before).ns());
  auto& own = by_namespace_[ns];
  if (before) own.erase(std::string(before.uid()));
  if (now) {
    moves::Move move(now);
    if (move.phase == moves::kSucceeded && !move.standby.empty())
      own.emplace(now.uid(), std::move(move));
  }
  if (own.empty()) by_namespace_.erase(ns);
}

bool Switches::has_displaced(const Object& pod) const {
  constexpr int64_t kReplacedWithinSeconds = 60;
  const auto own = by_namespace_.find(pod.ns());
  if (own == by_namespace_.end()) return false;
  const int64_t created = pod.meta().creation_timestamp().value_or(0);
  const std::vector<storage::PodClaim> claims = storage::claims_of(pod);
  return std::ranges::any_of(own->second, [&](const auto& entry) {
    const moves::Move& move = entry.second;
    return created <= move.phase_time + kReplacedWithinSeconds &&
           std::ranges::any_of(claims, [&](const auto& used) { return move.has_claim(used.name); });
  });
}

}  // namespace kubus::scheduler
