#include "services/controllers/volumes/claim_users.h"

#include "services/common/kinds/storage/storage.h"
#include "services/controllers/pods.h"

namespace kubus::controllers::volumes {

std::vector<std::string> claim_keys_of(const Object& pod) {
  std::vector<std::string> out;
  for (const storage::PodClaim& claim : storage::claims_of(pod))
    out.push_back(std::string(pod.ns()) + "/" + claim.name);
  return out;
}

ClaimUsers::ClaimUsers(kit::Informer& pods) {
  pods.on_change([this](const kit::Informer::Change& c) {
    if (c.before && !node_of(c.before).empty()) {
      for (const std::string& claim : claim_keys_of(c.before)) {
        auto at = users_.find(claim);
        if (at == users_.end()) continue;
        at->second.erase(std::string(c.before.name()));
        if (at->second.empty()) users_.erase(at);
      }
    }
    if (!c.now || node_of(c.now).empty()) return;
    for (const std::string& claim : claim_keys_of(c.now))
      users_[claim].emplace(c.now.name(), c.now);
  });
}

std::vector<Object> ClaimUsers::pods_of(std::string_view claim) const {
  std::vector<Object> out;
  auto at = users_.find(claim);
  if (at == users_.end()) return out;
  for (const auto& [name, pod] : at->second) out.push_back(pod);
  return out;
}

std::string ClaimUsers::node_of_any(std::string_view claim) const {
  auto at = users_.find(claim);
  if (at == users_.end()) return "";
  for (const auto& [name, pod] : at->second) {
    if (active(pod)) return std::string(node_of(pod));
  }
  return "";
}

}  // namespace kubus::controllers::volumes
