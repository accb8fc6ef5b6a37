#include "agents/kubelet/reclaim/pool_yield.h"

#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/pool_room.h"

namespace kubus::kubelet {

PoolYield plan_pool_yield(const Object& node, const storage::Objects& volumes,
                          const IsConfined& is_confined, bool is_full) {
  PoolYield out;
  if (storage::pool_bytes(node) == 0) return out;
  storage::PoolDemands yielding;
  std::map<std::string, std::string> owners;  // of those
  std::set<std::string> with_claims;
  for (const auto& [key, volume] : volumes) {
    if (!storage::is_pooled(volume)) continue;
    const std::string claim = storage::claim_key_of(volume);
    const std::string ns = claim.substr(0, claim.find('/'));
    if (storage::phase_of(volume) == "Bound") with_claims.insert(ns);
    const bool yields = storage::is_kept(volume) && is_confined(ns);
    const bool needs_mark = yields && !storage::are_sizes_limits(node);
    if (needs_mark != volume.annotation(storage::kYieldsShare).has_value())
      out.marks[key.second] = needs_mark;
    if (!yields) continue;
    yielding[key.second] = storage::capacity_of(volume).units();
    owners[key.second] = ns;
  }
  if (!is_full && storage::check_pool_room(node, volumes, yielding)) return out;
  for (const auto& [name, ns] : owners) {
    if (with_claims.size() > with_claims.count(ns)) out.droppable.insert(name);
  }
  return out;
}

}  // namespace kubus::kubelet
