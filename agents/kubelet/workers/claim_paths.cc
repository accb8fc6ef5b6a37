// Where the claims of a running Pod are, for their metrics.
#include "agents/kubelet/csi/requests.h"
#include "agents/kubelet/workers/persistent_mounts.h"

namespace kubus::kubelet {

// What mount() has found isn't enough: it doesn't run for Pods that started before a restart.
void PersistentMounts::locate_claims(const Object& pod, std::function<void(const Paths&)> done) {
  std::string uid(pod.uid());
  if (auto known = claim_paths_.find(uid); known != claim_paths_.end() && known->second)
    return done(*known->second);
  if (storage::claims_of(pod).empty()) return done({});
  claim_paths_.try_emplace(uid);
  auto request = std::make_shared<Request>(Request{pod, {}, {}, {}, {}, {}});
  fetch_and_look_up(request, [this, request, uid, done = std::move(done)](const Status& found) {
    auto known = claim_paths_.find(uid);
    if (!found || known == claim_paths_.end()) return done({});
    known->second = directories_of_claims(*request);
    done(*known->second);
  });
}

PersistentMounts::Paths PersistentMounts::directories_of_claims(const Request& request) const {
  Paths by_volume, out;
  for (const auto& [name, source] : request.sources) {
    if (source.kind != PersistentSource::Kind::kDevice) by_volume[name] = source.path;
  }
  for (const auto& [name, volume] : request.of_plugins) {
    if (volume && !is_block(volume))
      by_volume[name] = identity_.state_dir + target_path_of({request.pod, name, {}, volume, {}});
  }
  for (const storage::PodClaim& used : storage::claims_of(request.pod)) {
    if (by_volume.contains(used.volume)) out[used.name] = by_volume[used.volume];
  }
  return out;
}

}  // namespace kubus::kubelet
