#include "agents/kubelet/cri/layer_plan.h"

#include <functional>
#include <map>

namespace kubus::kubelet {

std::vector<std::string> doubtful_snapshots(const std::vector<LayerSnapshot>& all,
                                            const std::set<std::string>& synced,
                                            const std::set<std::string>& live) {
  std::map<std::string, std::vector<LayerSnapshot>> children;
  for (const LayerSnapshot& snapshot : all) children[snapshot.parent].push_back(snapshot);
  std::vector<std::string> out;
  // Visits a snapshot after those on top of it. Returns whether any of them is in use.
  std::function<bool(const LayerSnapshot&, bool)> visit = [&](const LayerSnapshot& at,
                                                              bool is_doubtful) {
    is_doubtful |= !at.stamp.empty() && !synced.contains(at.stamp);
    bool is_used = live.contains(at.name);
    for (const LayerSnapshot& child : children[at.name]) is_used |= visit(child, is_doubtful);
    if (is_doubtful && !is_used) out.push_back(at.name);
    return is_used;
  };
  visit({}, false);
  return out;
}

}  // namespace kubus::kubelet
