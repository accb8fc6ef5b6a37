#include "services/scheduler/switches.h"

#include <algorithm>

#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::scheduler {

void Switches::on_object(const Object& before, const Object& now) {
  const Object& any = now ? now : before;
  Key key(any.ns(), any.name());
  if (any.kind().builtin_resource() == "persistentvolumeclaims") {
    automatic_claims_.erase(key);
    if (now && now.annotation(standbys::kWanted) == standbys::kAutomatic)
      automatic_claims_.insert(std::move(key));
  } else if (any.kind() == moves::kind()) {
    moves_.erase(key);
    moves::Move move = now ? moves::Move(now) : moves::Move();
    if (move.phase == moves::kSucceeded && !move.standby.empty())
      moves_.emplace(std::move(key), std::move(move));
  }
}

void Switches::drop_old(int64_t unix_seconds) {
  constexpr int64_t kCountsSeconds = 300;
  std::erase_if(moves_, [&](const auto& entry) {
    return unix_seconds - entry.second.phase_time > kCountsSeconds;
  });
}

bool Switches::has_displaced(const Object& pod) const {
  constexpr int64_t kReplacedWithinSeconds = 60;
  const int64_t created = pod.meta().creation_timestamp().value_or(0);
  for (const auto& [key, move] : moves_) {
    if (key.first != pod.ns() || created > move.phase_time + kReplacedWithinSeconds) continue;
    auto is_automatic = [&](const moves::Volume& one) {
      return automatic_claims_.contains({key.first, one.claim});
    };
    auto is_moved = [&](const storage::PodClaim& used) { return move.has_claim(used.name); };
    if ((move.failover || std::ranges::any_of(move.volumes, is_automatic)) &&
        std::ranges::any_of(storage::claims_of(pod), is_moved))
      return true;
  }
  return false;
}

}  // namespace kubus::scheduler
