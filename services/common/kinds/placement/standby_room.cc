#include "services/common/kinds/placement/standby_room.h"

namespace kubus::scheduler {

std::vector<const Snapshot::Entry*> yielding_to_standby(
    const Snapshot& snapshot, Row row, Yielding which, std::string_view ns, int32_t priority,
    const std::function<bool(std::string_view ns)>& is_confined) {
  std::vector<const Snapshot::Entry*> out;
  for (const Snapshot::Entry* entry : snapshot.pods_on(row)) {
    const PlacedPod& pod = entry->second.pod;
    if (pod.nominated || !pod.pod_group) continue;
    const bool is_neighbour = pod.pod_group->ns != ns;
    if (is_neighbour && is_confined(ns)) continue;
    const bool yields = is_neighbour && is_confined(pod.pod_group->ns)
                            ? pod.stateless || which == Yielding::kAlsoConfined
                            : pod.stateless && pod.priority <= priority;
    if (yields) out.push_back(entry);
  }
  return out;
}

}  // namespace kubus::scheduler
