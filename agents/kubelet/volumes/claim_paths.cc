// Where the claims of a running Pod are, for their metrics.
#include "agents/kubelet/csi/requests.h"
#include "agents/kubelet/volumes/persistent_mounts.h"

namespace kubus::kubelet {

// What mount() has found isn't enough: it doesn't run for Pods that started before a restart.
void PersistentMounts::locate_claims(const Object& pod, std::function<void(const Paths&)> done) {
  std::string uid(pod.uid()), ns(pod.ns());
  if (auto known = claim_paths_.find(uid); known != claim_paths_.end() && known->second)
    return done(*known->second);
  std::set<RefKey> claims;
  for (const storage::PodClaim& used : storage::claims_of(pod))
    claims.insert({"persistentvolumeclaims", used.name});
  if (claims.empty()) return done({});
  claim_paths_.try_emplace(uid);
  auto request = std::make_shared<Request>(Request{pod, {}, {}, {}, {}, {}});
  auto on_volumes = [this, request, uid, done, alive = std::weak_ptr(alive_)](const Status& read) {
    if (alive.expired()) return;
    auto known = claim_paths_.find(uid);
    if (!read || known == claim_paths_.end() || !look_up_volumes(request.get())) return done({});
    known->second = directories_of_claims(*request);
    done(*known->second);
  };
  references_.fetch(
      ns, claims,
      [this, request, done, on_volumes, alive = std::weak_ptr(alive_)](const Status& read) {
        if (alive.expired()) return;
        if (!read || !look_up_claims(request.get())) return done({});
        std::set<RefKey> volumes;
        for (const auto& [volume, name] : request->claimed)
          volumes.insert({"persistentvolumes", name});
        references_.fetch("", volumes, on_volumes);
      });
}

PersistentMounts::Paths PersistentMounts::directories_of_claims(const Request& request) const {
  Paths by_volume, out;
  for (const auto& [name, source] : request.sources) {
    if (source.kind != PersistentSource::Kind::kDevice) by_volume[name] = source.path;
  }
  for (const auto& [name, volume] : request.of_plugins) {
    if (volume && !is_block(volume))
      by_volume[name] = state_dir_ + target_path_of({request.pod, name, {}, volume, {}});
  }
  for (const storage::PodClaim& used : storage::claims_of(request.pod)) {
    if (by_volume.contains(used.volume)) out[used.name] = by_volume[used.volume];
  }
  return out;
}

}  // namespace kubus::kubelet
