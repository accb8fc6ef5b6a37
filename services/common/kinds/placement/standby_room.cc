#include "services/common/kinds/placement/standby_room.h"

namespace kubus::scheduler {

std::vector<const Snapshot::Entry*> yielding_to_standby(
    const Snapshot& snapshot, Row row, std::string_view ns, int32_t priority,
    const std::function<bool(std::string_view ns)>& is_confined) {
  std::vector<const Snapshot::Entry*> out;
  for (const Snapshot::Entry* entry : snapshot.pods_on(row)) {
    const PlacedPod& pod = entry->second.pod;
    if (pod.nominated || !pod.pod_group) continue;
    const bool is_neighbour = pod.pod_group->ns != ns;
    const bool is_outranked =
        pod.priority <= priority || (is_neighbour && is_confined(pod.pod_group->ns));
    const bool may_lose = is_outranked && !(is_neighbour && is_confined(ns));
    if (pod.terminating || (pod.stateless && may_lose)) out.push_back(entry);
  }
  return out;
}

}  // namespace kubus::scheduler
