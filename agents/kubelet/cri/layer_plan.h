// Decides which unpacked layers a power cut may have spoiled. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

namespace kubus::kubelet {

// A directory of containerd: an unpacked layer, or the files that a container has on top of one.
struct LayerSnapshot {
  std::string name, parent;  // a container's or sandbox's snapshot is named after its id
  // Differs each time that a layer is unpacked. It is empty if the snapshot isn't a layer.
  std::string stamp = {};
};

// Returns the names of the layers that aren't `synced`, and of all snapshots on top of them, each
// before its parent. It leaves out what is in use by `live`: the ids of the containers and
// sandboxes that have their files mounted, or are about to.
std::vector<std::string> doubtful_snapshots(const std::vector<LayerSnapshot>& all,
                                            const std::set<std::string>& synced,
                                            const std::set<std::string>& live);

}  // namespace kubus::kubelet
