// What PodWorkers does for the Reclaimer.
#include <algorithm>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/images.h"
#include "agents/kubelet/workers/pod_workers.h"

namespace kubus::kubelet {

std::set<std::string> PodWorkers::images_in_use() const {
  std::set<std::string> out = runtime_view_.images();
  out.insert(kept_images_.begin(), kept_images_.end());
  for (const auto& [uid, worker] : workers_) {
    if (!worker.pod) continue;
    if (worker.desired.finished) continue;
    for (const auto& [container, image] : worker.images) out.insert(image.id);
    for (const DesiredContainer& c : worker.desired.containers)
      out.insert({c.image, full_name(c.image)});
  }
  return out;
}

bool PodWorkers::has_processes(const std::string& uid) const {
  auto observed = runtime_view_.of(uid);
  return std::any_of(observed->containers.begin(), observed->containers.end(), may_run);
}

bool PodWorkers::drop_finished() {
  bool any = false;
  for (auto& [uid, worker] : workers_) {
    if (!worker.pod || worker.memory.discard || !worker.desired.finished) continue;
    worker.memory.discard = any = true;
    mark(uid);
  }
  return any;
}

}  // namespace kubus::kubelet
