#include "agents/kubelet/cri/layer_plan.h"

#include <map>

namespace kubus::kubelet {
namespace {

class LayerTree {
 public:
  LayerTree(const std::vector<LayerSnapshot>& all, const std::set<std::string>& synced,
            const std::set<std::string>& live)
      : synced_(synced), live_(live) {
    for (const LayerSnapshot& snapshot : all) children_[snapshot.parent].push_back(&snapshot);
  }

  // Appends the doubtful snapshots on top of `parent`. Returns whether any snapshot there is in
  // use.
  bool collect(const std::string& parent, bool parent_is_doubtful, std::vector<std::string>* out) {
    bool any_is_used = false;
    for (const LayerSnapshot* snapshot : children_[parent]) {
      bool is_unsynced = !snapshot->stamp.empty() && !synced_.contains(snapshot->stamp);
      bool is_doubtful = parent_is_doubtful || is_unsynced;
      bool is_used = collect(snapshot->name, is_doubtful, out) || live_.contains(snapshot->name);
      if (is_doubtful && !is_used) out->push_back(snapshot->name);
      any_is_used |= is_used;
    }
    return any_is_used;
  }

 private:
  const std::set<std::string>& synced_;
  const std::set<std::string>& live_;
  std::map<std::string, std::vector<const LayerSnapshot*>> children_;
};

}  // namespace

std::vector<std::string> doubtful_snapshots(const std::vector<LayerSnapshot>& all,
                                            const std::set<std::string>& synced,
                                            const std::set<std::string>& live) {
  std::vector<std::string> out;
  LayerTree(all, synced, live).collect("", false, &out);
  return out;
}

}  // namespace kubus::kubelet
