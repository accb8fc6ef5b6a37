#include "services/common/kinds/placement/plugins/volume_claims.h"

#include <algorithm>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/placement/plugins/room_phrases.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/csi.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/provisioning.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/volume_snapshots.h"

namespace kubus::scheduler {
namespace {

std::string quoted_claim(const std::string& key) {
  return "persistentvolumeclaim \"" + key.substr(key.find('/') + 1) + "\"";
}

std::pair<std::string, std::string> split(const std::string& key) {
  size_t slash = key.find('/');
  return {key.substr(0, slash), key.substr(slash + 1)};
}

Object find_in(const storage::Objects& objects, const std::string& ns, const std::string& name) {
  auto at = objects.find(std::pair(ns, name));
  return at == objects.end() ? Object() : at->second;
}

bool occupies_node(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  return spec && !text_of(spec->node_name()).empty() && !pods::is_finished(pod);
}

std::tuple<int64_t, bool, bool> state_of_pool(const Object& node) {
  return {storage::pool_bytes(node), storage::are_sizes_limits(node),
          storage::has_pool_problem(node)};
}

}  // namespace

// ---- state ----

bool VolumeClaims::on_object(const Object& before, const Object& now) {
  const Object& any = now ? now : before;
  std::string_view resource = any.kind().builtin_resource();
  bool concerns = true;
  if (resource == "pods") {
    concerns = on_pod(before, now);
  } else if (resource == "volumemoves") {
    auto key = split(namespaced_name(any));
    bool stops = now && moves::Move(now).phase == moves::kStopping;
    concerns = stops_.erase(key) > 0 || stops;
    if (stops) stops_[key] = now;
  } else if (resource == "volumereverts") {
    const auto key = split(namespaced_name(any));
    reverts_.erase(key);
    if (now && !snapshots::Revert(now).has_ended()) reverts_[key] = now;
  } else if (!drivers_.on_object(before, now)) {
    storage::Objects& objects = resource == "persistentvolumeclaims" ? claims_
                                : resource == "persistentvolumes"    ? volumes_
                                : resource == "nodes"                ? nodes_
                                                                     : classes_;
    std::pair key(std::string(any.ns()), std::string(any.name()));
    if (now) {
      objects[key] = now;
    } else {
      objects.erase(key);
    }
    if (resource == "persistentvolumes") index_pooled(before, now);
    concerns = resource != "nodes" || state_of_pool(before) != state_of_pool(now);
  }
  version_ += concerns;
  return concerns;
}

void VolumeClaims::index_pooled(const Object& before, const Object& now) {
  auto nodes_of = [](const Object& volume) {
    std::vector<std::string> out;
    if (!storage::is_pooled(volume)) return out;
    for (auto node :
         {volume.label(storage::kHostname), volume.annotation(standbys::kNodeOnVolume)}) {
      if (node) out.emplace_back(*node);
    }
    return out;
  };
  for (const auto& node : nodes_of(before)) pooled_[node].erase({"", std::string(before.name())});
  for (const auto& node : nodes_of(now)) pooled_[node][{"", std::string(now.name())}] = now;
}

// Only the users of claims for a single Pod matter, and Pods that come to or leave a node with
// limits.
bool VolumeClaims::on_pod(const Object& before, const Object& now) {
  bool concerns = false;
  bool moves =
      !before || !now || before.uid() != now.uid() || occupies_node(before) != occupies_node(now);
  auto each = [&](const Object& pod, auto&& change) {
    if (!pod || !occupies_node(pod)) return;
    for (const storage::PodClaim& c : storage::claims_of(pod)) {
      std::string key = std::string(pod.ns()) + "/" + c.name;
      change(users_[key]);
      std::string node = pod.field("spec.nodeName").value_or("");
      std::multiset<std::string>& here = on_node_[node];
      if (&pod == &now) here.insert(key);
      if (&pod != &now) here.extract(key);
      if (here.empty()) on_node_.erase(node);
      concerns |= moves && drivers_.limits_of(node) != nullptr;
      if (users_[key].empty()) users_.erase(key);
      Object found = claim(key);
      concerns |= found && storage::has_access_mode(found, "ReadWriteOncePod");
    }
  };
  each(before, [&](std::set<std::string>& uids) { uids.erase(std::string(before.uid())); });
  each(now, [&](std::set<std::string>& uids) { uids.emplace(now.uid()); });
  // A Pod that is seen on its node counts as a user.
  if (now && occupies_node(now)) reservations_.erase(std::string(now.uid()));
  return concerns;
}

Object VolumeClaims::claim(const std::string& key) const {
  auto [ns, name] = split(key);
  return find_in(claims_, ns, name);
}

bool VolumeClaims::is_reserved(const std::string& volume) const {
  return std::any_of(reservations_.begin(), reservations_.end(), [&](const auto& r) {
    const auto& all = r.second.volumes;
    return std::find(all.begin(), all.end(), volume) != all.end();
  });
}

// ---- the claims of a Pod ----

const VolumeClaims::Resolved& VolumeClaims::resolved(const VolumeNeeds& needs,
                                                     uint64_t demand) const {
  if (last_demand_ != demand || last_version_ != version_) {
    last_ = resolve(needs);
    last_demand_ = demand;
    last_version_ = version_;
  }
  return last_;
}

VolumeClaims::Resolved VolumeClaims::resolve(const VolumeNeeds& needs) const {
  Resolved out;
  for (size_t i = 0; i < needs.claims.size() && out.refusal.empty(); ++i)
    out.refusal = add(needs.claims[i], needs.owners[i], &out);
  // Large claims choose first: they have the fewest candidates.
  std::stable_sort(out.unbound.begin(), out.unbound.end(), [](const auto& a, const auto& b) {
    return storage::requested(a.claim) > storage::requested(b.claim);
  });
  return out;
}

std::string VolumeClaims::add(const std::string& key, const std::string& owner,
                              Resolved* out) const {
  Object found = claim(key);
  if (!found && !owner.empty())
    return "waiting for ephemeral volume controller to create the " + quoted_claim(key);
  if (!found) return quoted_claim(key) + " not found";
  if (found.terminating()) return quoted_claim(key) + " is being deleted";
  for (const auto& [name, move] : stops_) {
    if (move.ns() == found.ns() && moves::Move(move).has_claim(found.name()))
      return quoted_claim(key) + moves::kWaitsForMove + name.second + "\"";
  }
  for (const auto& [name, revert] : reverts_) {
    if (revert.ns() == found.ns() &&
        snapshots::find_claim(snapshots::Revert(revert).volumes, found.name()) != nullptr)
      return quoted_claim(key) + snapshots::kWaitsForRevert + name.second + "\"";
  }
  const auto* owners = found.meta().owner_references();
  bool owned = owners && std::any_of(owners->begin(), owners->end(),
                                     [&](const auto* o) { return text_of(o->uid()) == owner; });
  if (!owner.empty() && !owned) return quoted_claim(key) + " was not created for the pod";
  if (storage::has_access_mode(found, "ReadWriteOncePod")) {
    auto users = users_.find(key);
    out->in_use |= users != users_.end() ||
                   std::any_of(reservations_.begin(), reservations_.end(), [&](const auto& r) {
                     const auto& all = r.second.claims;
                     return std::find(all.begin(), all.end(), key) != all.end();
                   });
  }
  if (!storage::is_bound(found)) return add_unbound(found, out);
  std::string name = storage::volume_of(found);
  Object volume = find_in(volumes_, "", name);
  if (!volume || storage::phase_of(found) == "Lost")
    return quoted_claim(key) + " bound to non-existent persistentvolume \"" + name + "\"";
  out->bound.push_back(std::move(volume));
  return "";
}

std::string VolumeClaims::add_unbound(const Object& claim, Resolved* out) const {
  Object c = find_in(classes_, "", storage::class_of_claim(claim).value_or(""));
  if (!c || !storage::waits_for_consumer(c) || !storage::volume_of(claim).empty() ||
      snapshots::is_clone(claim, c))
    return std::string("pod has ") + phrase::kUnboundClaims + " PersistentVolumeClaims";
  Unbound one{claim, c, {}, std::string(claim.annotation(storage::kSelectedNode).value_or(""))};
  one.needs_pool = storage::has_snapshots(c);
  std::string key = namespaced_name(claim);
  for (const auto& [uid, r] : reservations_) {
    bool same = std::find(r.claims.begin(), r.claims.end(), key) != r.claims.end();
    if (same && one.node.empty()) one.node = r.node;
  }
  storage::Requirements requirements(claim);
  for (const auto& [name, volume] : volumes_) {
    bool mine = storage::is_reserved_for(volume, claim) && !volume.terminating();
    if (mine || (requirements.accepts(volume) && !is_reserved(name.second)))
      one.candidates.push_back(volume);
  }
  std::stable_sort(one.candidates.begin(), one.candidates.end(),
                   [](const Object& a, const Object& b) {
                     return storage::capacity_of(a) < storage::capacity_of(b);
                   });
  out->unbound.push_back(std::move(one));
  return "";
}

// ---- nodes ----

// Gives each claim the smallest volume that the node reaches, or a new one.
Result<std::vector<VolumeClaims::Choice>> VolumeClaims::choose(const Resolved& claims,
                                                               const storage::NodeView& node) {
  std::vector<Choice> out;
  for (const Unbound& u : claims.unbound) {
    auto suits = [&](const Object& volume) {
      bool taken = std::any_of(out.begin(), out.end(), [&](const Choice& c) {
        return c.volume && c.volume.name() == volume.name();
      });
      return !taken && storage::is_reachable(volume, node);
    };
    bool elsewhere = !u.node.empty() && u.node != node.name;
    auto volume = std::find_if(u.candidates.begin(), u.candidates.end(), suits);
    bool found = !elsewhere && volume != u.candidates.end();
    bool creates = storage::provisioner_of(u.storage_class) != storage::kNoProvisioner &&
                   storage::allows(u.storage_class, node);
    if (elsewhere || (!found && !creates))
      return Error(Code::kConflict, "node(s) didn't find available persistent volumes to bind");
    out.push_back({u.claim, found ? *volume : Object()});
  }
  return out;
}

storage::PoolDemands VolumeClaims::pool_demands(const Resolved& claims,
                                                const std::vector<Choice>& chosen) {
  storage::PoolDemands out;
  for (size_t i = 0; i < chosen.size(); ++i) {
    if (claims.unbound[i].needs_pool && !chosen[i].volume)
      out[storage::new_volume_name(chosen[i].claim)] = storage::requested(chosen[i].claim).units();
  }
  return out;
}

const storage::Objects& VolumeClaims::pooled_on(const std::string& node) const {
  static const storage::Objects kNone;
  auto here = pooled_.find(node);
  return here == pooled_.end() ? kNone : here->second;
}

storage::PoolDemands VolumeClaims::with_reserved(storage::PoolDemands wanted,
                                                 const std::string& node) const {
  for (const auto& [uid, r] : reservations_) {
    if (r.node == node) wanted.insert(r.pooled.begin(), r.pooled.end());
  }
  return wanted;
}

VolumeClaims::Verdict VolumeClaims::check_pool(storage::PoolDemands wanted,
                                               const std::string& node) const {
  if (wanted.empty()) return Verdict::kFits;
  const Object object = find_in(nodes_, "", node);
  if (storage::pool_bytes(object) == 0) return Verdict::kNoPool;
  if (storage::check_pool_room(object, pooled_on(node), with_reserved(std::move(wanted), node)))
    return Verdict::kFits;
  return Verdict::kPoolReserved;
}

double VolumeClaims::pool_fit(const VolumeNeeds& needs, uint64_t demand,
                              const std::string& node) const {
  storage::PoolDemands wanted;
  for (const Unbound& one : resolved(needs, demand).unbound) {
    if (one.needs_pool)
      wanted[storage::new_volume_name(one.claim)] = storage::requested(one.claim).units();
  }
  if (wanted.empty()) return 0;
  return storage::pool_fit(find_in(nodes_, "", node), pooled_on(node),
                           with_reserved(std::move(wanted), node));
}

void VolumeClaims::count(const std::string& key, DriverVolumes* out) const {
  Object found = claim(key);
  if (!found) return;
  if (Object volume = find_in(volumes_, "", storage::volume_of(found))) {
    if (auto csi = storage::csi_handle_of(volume)) (*out)[csi.driver].insert(csi.handle);
  } else if (Object c = find_in(classes_, "", storage::class_of_claim(found).value_or(""))) {
    (*out)[storage::provisioner_of(c)].insert(key);
  }
}

// A volume counts once, however many Pods of the node use it.
bool VolumeClaims::exceeds_limits(const VolumeNeeds& needs, const std::string& node) const {
  const VolumeDrivers::Limits* limits = drivers_.limits_of(node);
  if (!limits) return false;
  DriverVolumes present;
  if (auto here = on_node_.find(node); here != on_node_.end()) {
    for (const std::string& key : here->second) count(key, &present);
  }
  for (const auto& [uid, r] : reservations_) {
    for (size_t i = 0; r.node == node && i < r.claims.size(); ++i) count(r.claims[i], &present);
  }
  DriverVolumes all = present;
  for (const std::string& key : needs.claims) count(key, &all);
  return std::ranges::any_of(*limits, [&](const auto& limit) {
    return all[limit.first].size() > std::max(limit.second, present[limit.first].size());
  });
}

const std::string& VolumeClaims::refusal(const VolumeNeeds& needs, uint64_t demand) const {
  return resolved(needs, demand).refusal;
}

VolumeClaims::Verdict VolumeClaims::check(const VolumeNeeds& needs, uint64_t demand,
                                          NodeRef ref) const {
  const Resolved& claims = resolved(needs, demand);
  if (claims.in_use) return Verdict::kInUse;
  const Names& names = ref.in.names();
  auto label = [&](std::string_view key) -> std::optional<std::string_view> {
    auto value = ref.facts().label(names.find(key));
    return value ? std::optional<std::string_view>(names.text(*value)) : std::nullopt;
  };
  storage::NodeView node{names.text(ref.facts().name), label};
  for (const Object& volume : claims.bound) {
    if (!storage::is_reachable(volume, node)) return Verdict::kConflict;
  }
  auto chosen = choose(claims, node);
  if (!chosen) return Verdict::kNoVolume;
  for (size_t i = 0; i < chosen->size(); ++i) {
    // The capacity may have shrunk for this very volume.
    const Unbound& u = claims.unbound[i];
    if (!(*chosen)[i].volume && u.node.empty() &&
        !drivers_.has_room(u.claim, u.storage_class, node))
      return Verdict::kNoRoom;
  }
  const Verdict pool = check_pool(pool_demands(claims, *chosen), std::string(node.name));
  if (pool != Verdict::kFits) return pool;
  return exceeds_limits(needs, std::string(node.name)) ? Verdict::kTooMany : Verdict::kFits;
}

Result<std::vector<VolumeClaims::Choice>> VolumeClaims::reserve(const VolumeNeeds& needs,
                                                                const std::string& pod_uid,
                                                                const std::string& node) {
  Resolved claims = resolve(needs);
  if (!claims.refusal.empty()) return Error(Code::kConflict, claims.refusal);
  if (claims.in_use) return Error(Code::kConflict, std::string(kInUseReason));
  if (exceeds_limits(needs, node)) return Error(Code::kConflict, "node(s) exceed max volume count");
  Object object = find_in(nodes_, "", node);
  auto label = [&](std::string_view key) { return object ? object.label(key) : std::nullopt; };
  auto chosen = choose(claims, {node, label});
  if (!chosen) return chosen;
  storage::PoolDemands pooled = pool_demands(claims, *chosen);
  if (check_pool(pooled, node) != Verdict::kFits)
    return Error(Code::kConflict, phrase::kPoolReserved);
  Reservation& r = reservations_[pod_uid];
  r = {node, {}, needs.claims, std::move(pooled)};
  for (const Choice& c : *chosen) {
    if (c.volume) r.volumes.emplace_back(c.volume.name());
  }
  ++version_;
  return chosen;
}

void VolumeClaims::release(const std::string& pod_uid) {
  version_ += reservations_.erase(pod_uid);
}

}  // namespace kubus::scheduler
