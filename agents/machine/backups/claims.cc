#include "agents/machine/backups/claims.h"

#include <algorithm>
#include <set>
#include <utility>

#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/backups/hooks.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::machine {
namespace {

bool is_provisioned_locally(const Object& volume) {
  return volume.annotation(storage::kProvisionedBy) == storage::kLocalProvisioner;
}

bool is_on_a_node(const Object& pod) {
  return !pods::is_finished(pod) && !pod.field("spec.nodeName").value_or("").empty();
}

// Moves the claims of all groups that the Pod uses into the first of them. `group_of`: by
// "NS/NAME".
void join_groups(const Object& pod, std::map<std::string, size_t>* group_of,
                 std::vector<ClaimGroup>* groups) {
  ClaimGroup* first = nullptr;
  std::string prefix = std::string(pod.ns()) + "/";
  for (const storage::PodClaim& used : storage::claims_of(pod)) {
    auto at = group_of->find(prefix + used.name);
    if (at == group_of->end()) continue;
    ClaimGroup& group = (*groups)[at->second];
    if (first == nullptr) first = &group;
    if (first == &group || first->node != group.node) continue;
    for (LocalClaim& local : std::exchange(group.claims, {})) {
      (*group_of)[prefix + std::string(local.claim.name())] = first - groups->data();
      first->claims.push_back(std::move(local));
    }
  }
}

}  // namespace

Object ClusterStorage::volume_of(const Object& claim) const {
  auto at = volumes.find(storage::volume_of(claim));
  return at != volumes.end() && storage::is_reserved_for(at->second, claim) ? at->second : Object();
}

std::vector<Object> ClusterStorage::users_of(const Object& claim) const {
  std::vector<Object> out;
  for (const Object& pod : pods) {
    if (pod.ns() == claim.ns() && is_on_a_node(pod) &&
        std::ranges::count(storage::claims_of(pod), claim.name(), &storage::PodClaim::name) > 0)
      out.push_back(pod);
  }
  return out;
}

Result<std::string> ClusterStorage::node_of(const Object& claim) const {
  Object volume = volume_of(claim);
  if (auto own = volume.label(storage::kHostname); own && is_provisioned_locally(volume))
    return std::string(*own);
  std::vector<std::string> fitting;
  for (const auto& entry : nodes) {
    // A node can give itself another's host name, and would then get that node's backups.
    auto label = [&](std::string_view key) -> std::optional<std::string_view> {
      if (key == storage::kHostname) return entry.first;
      return entry.second.label(key);
    };
    if (storage::is_reachable(volume, {entry.first, label})) fitting.push_back(entry.first);
  }
  if (fitting.size() == 1) return fitting.front();
  return Error(Code::kNotFound,
               std::string(fitting.empty() ? "no node fits" : "several nodes fit") +
                   " the nodeAffinity of its volume");
}

Status ClusterStorage::check_pool(const std::string& node,
                                  const storage::PoolDemands& wanted) const {
  storage::Objects all;
  for (const auto& [name, volume] : volumes) all[{"", name}] = volume;
  return storage::check_pool_room(nodes.at(node), all, wanted);
}

Status ClusterStorage::check_node(const std::string& name) const {
  auto at = nodes.find(name);
  if (at == nodes.end()) return Error(Code::kUnavailable, "the node " + name + " doesn't exist");
  if (guests::is_guest(at->second))
    return Error(Code::kBadRequest, "the node " + name + " is a guest, which has no backups");
  const auto* status = at->second.as<core::v1::Node>()->status();
  if (status_of_condition(status, "Ready") == "True") return {};
  return Error(Code::kUnavailable, "the node " + name + " isn't Ready");
}

std::string reason_to_leave_out(const Object& volume) {
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  if (spec == nullptr) return "its volume has no source";
  if (spec->nfs() != nullptr) return "its volume is on NFS";
  if (spec->csi() != nullptr) return "its volume is one of a CSI driver";
  if (spec->host_path() != nullptr) return "its volume is a hostPath";
  if (spec->local() == nullptr) return "its volume isn't local";
  return text_of(spec->volume_mode()) == "Block" ? "its volume is a block device" : "";
}

std::string unproven_node(const LocalClaim& local, const std::string& node) {
  return is_provisioned_locally(local.volume) ? "" : node;
}

BackupPlan plan_backup(const ClusterStorage& cluster) {
  BackupPlan out;
  std::map<std::string, size_t> group_of;
  std::set<std::string> pooled;
  for (const Object& claim : cluster.claims) {
    SavedClaim entry{std::string(claim.ns()), std::string(claim.name())};
    Object volume = cluster.volume_of(claim);
    if (!volume && storage::phase_of(claim) == "Lost") {
      entry.error = "it has lost its volume";
    } else {
      entry.left_out = volume ? reason_to_leave_out(volume) : "it has no volume yet";
    }
    if (entry.error.empty() && entry.left_out.empty()) {
      auto node = cluster.node_of(claim);
      if (node) entry.node = *node;
      if (Object on = value_or_empty(cluster.nodes, entry.node); on && guests::is_guest(on)) {
        entry.left_out = "its volume is on a guest node";
      } else if (Status s = node ? cluster.check_node(*node) : node.error(); !s) {
        entry.error = s.error().message;
      }
    }
    if (entry.error.empty() && entry.left_out.empty()) {
      group_of[entry.ns + "/" + entry.name] = out.groups.size();
      if (storage::is_pooled(volume)) pooled.insert(entry.ns + "/" + entry.name);
      out.groups.push_back({entry.node, {{claim, volume}}});
    } else {
      out.others.push_back(std::move(entry));
    }
  }
  for (const Object& pod : cluster.pods) {
    bool has_snapshot = std::ranges::any_of(storage::claims_of(pod), [&](const auto& used) {
      return pooled.contains(std::string(pod.ns()) + "/" + used.name);
    });
    if ((has_snapshot || backups::has_hooks(pod)) && is_on_a_node(pod))
      join_groups(pod, &group_of, &out.groups);
  }
  std::erase_if(out.groups, [](const ClaimGroup& group) { return group.claims.empty(); });
  return out;
}

backups::Job job_for(backups::Job::Action action, const LocalClaim& local) {
  return {.action = action,
          .ns = std::string(local.claim.ns()),
          .claims = {std::string(local.claim.name())},
          .volume = std::string(local.volume.name()),
          .path = storage::path_on_node(local.volume),
          .own = is_provisioned_locally(local.volume),
          .bytes = storage::capacity_of(local.volume).units()};
}

}  // namespace kubus::machine
