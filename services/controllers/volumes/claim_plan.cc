#include "services/controllers/volumes/claim_plan.h"

#include <boost/json/array.hpp>
#include <utility>

#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/storage/csi.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/provisioning.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/controllers/values.h"
#include "services/controllers/volumes/provision.h"

namespace kubus::controllers::volumes {
namespace {

namespace json = boost::json;
using core::v1::PersistentVolume;
using core::v1::PersistentVolumeClaim;

constexpr std::string_view kOldExternalProvisioner =
    "volume.beta.kubernetes.io/storage-provisioner";

// Of a volume whose file system a node has yet to expand.
constexpr std::string_view kSizeBeforeResize = "volume.alpha.kubernetes.io/pre-resize-capacity";

std::string in_quotes(std::string_view name) {
  return "\"" + std::string(name) + "\"";
}

Plan waiting(Report report) {
  return {.report = std::move(report)};
}

Plan retrying(const char* reason, std::string message) {
  return {.report = Report{reason, std::move(message), true}, .retry = true};
}

json::array access_modes_of(const Object& volume) {
  auto modes = strings_of(volume.as<PersistentVolume>()->spec()->access_modes());
  return json::array(modes.begin(), modes.end());
}

json::object bound_status(json::array access_modes, const Quantity& capacity) {
  return {{"phase", "Bound"},
          {"accessModes", std::move(access_modes)},
          {"capacity", {{"storage", capacity.str()}}}};
}

Object object_in_cache(const storage::Objects& objects, const std::string& name) {
  auto at = objects.find(std::pair(std::string(), name));
  return at == objects.end() ? Object() : at->second;
}

// The patch that makes the claim refer to the volume.
Write refer_to(const Object& claim, const std::string& volume, json::object annotations) {
  annotations[storage::kBindCompleted] = "yes";
  if (storage::volume_of(claim).empty()) annotations[storage::kBoundByController] = "yes";
  return patch(claim, {{"metadata", {{"annotations", std::move(annotations)}}},
                       {"spec", {{"volumeName", volume}}}});
}

class ClaimPlanner {
 public:
  explicit ClaimPlanner(const ClaimView& view) : v_(view), claim_(view.claim) {}

  Plan plan() const {
    if (claim_.terminating()) return {};
    if (!storage::has_finalizer(claim_, storage::kClaimProtection))
      return {.writes = {patch(
                  claim_, storage::patch_adding_finalizer(claim_, storage::kClaimProtection))}};
    if (claim_.annotation(storage::kBindCompleted)) return keep_bound();
    if (!storage::volume_of(claim_).empty()) return bind_to_requested();
    auto name = storage::class_of_claim(claim_);
    if (!name) {
      if (std::string found = default_class(); !found.empty())
        return {.writes = {patch(claim_, {{"spec", {{"storageClassName", found}}}})}};
    }
    return find_volume(name.value_or(""));
  }

 private:
  // ---- claims that were bound once ----
  Plan keep_bound() const {
    Object volume = object_in_cache(v_.volumes, storage::volume_of(claim_));
    if (!volume)
      return lose("ClaimLost", "the volume " + in_quotes(storage::volume_of(claim_)) +
                                   " of the claim doesn't exist any more; its data is lost");
    if (storage::claim_key_of(volume).empty()) return bind(volume);
    if (!storage::is_reserved_for(volume, claim_))
      return lose("ClaimMisbound", "the volume " + in_quotes(volume.name()) + " has another claim");
    if (auto write = repeat_risk(volume)) return {.writes = {*std::move(write)}};
    if (storage::requested(claim_) > storage::capacity_of(volume)) return expand(volume);
    if (!has_status_of(volume)) return {.writes = {status_like(volume)}};
    if (!snapshots::data_source_of(claim_)) return {};
    return plan_bound_clone(claim_, volume, *v_.sources, v_.now);
  }

  // Returns the write that gives the claim the risk that its node reports, unless it has that.
  std::optional<Write> repeat_risk(const Object& volume) const {
    const storage::Risk* risk =
        storage::risk_named(volume.annotation(storage::kRiskAnnotation).value_or(""));
    const storage::Risk* shown = nullptr;
    json::array conditions;
    const json::value status = codec::part_to_value(claim_.kind(), claim_.bytes(), "status");
    for (const json::value& condition : array_in(status, "conditions")) {
      if (text_in(condition, "type") == storage::kRiskCondition) {
        shown = storage::risk_named(text_in(condition, "reason"));
      } else {
        conditions.push_back(condition);
      }
    }
    if (risk == shown) return std::nullopt;
    if (risk) {
      conditions.push_back(json::object{{"type", storage::kRiskCondition},
                                        {"status", "True"},
                                        {"reason", risk->reason},
                                        {"message", risk->impact},
                                        {"lastTransitionTime", time_text(v_.now)}});
    }
    return patch_status(claim_, {{"conditions", std::move(conditions)}});
  }

  Plan lose(const char* reason, std::string message) const {
    if (storage::phase_of(claim_) == "Lost") return {};
    json::object status{{"phase", "Lost"}, {"accessModes", nullptr}, {"capacity", nullptr}};
    Write write = patch_status(claim_, std::move(status));
    // The cache shows a moved volume as gone for a moment. The switch also changes the claim.
    write.revision = claim_.revision();
    return {.writes = {std::move(write)}, .report = Report{reason, std::move(message), true}};
  }

  // The node of a local volume adapts its quota when it sees the new capacity; NFS volumes have
  // none.
  Plan expand(const Object& volume) const {
    Object c = object_in_cache(v_.classes, storage::class_of_volume(volume));
    bool expandable =
        c && c.as<kubus::storage::v1::StorageClass>()->allow_volume_expansion().value_or(false);
    if (!expandable) return {};
    auto provisioner = volume.annotation(storage::kProvisionedBy);
    if (provisioner != storage::kLocalProvisioner && provisioner != storage::kNfsProvisioner)
      return waiting(
          {"ExternalExpanding", "waiting for an external controller to expand the claim"});
    Quantity size = storage::requested(claim_);
    std::optional<PoolShare> share;
    if (storage::is_pooled(volume)) {
      share = {std::string(volume.label(storage::kHostname).value_or("")),
               std::string(volume.name()), size.units()};
      if (Status s = check_share(share); !s)
        return retrying("VolumeResizeFailed", s.error().message);
    }
    json::object capacity{{"storage", size.str()}};
    return {.writes = {patch(volume, {{"spec", {{"capacity", std::move(capacity)}}}}),
                       patch_status(claim_, bound_status(access_modes_of(volume), size))},
            .report = Report{"VolumeResizeSuccessful", "the volume has " + size.str() + " now"},
            .share = share};
  }

  // The resizer and the node report the new size of a CSI volume, once its file system has it.
  Quantity size_for_status(const Object& volume) const {
    if (!storage::csi_handle_of(volume)) return storage::capacity_of(volume);
    if (storage::phase_of(claim_) == "Bound") return storage::capacity_in_status(claim_);
    return Quantity::parse(volume.annotation(kSizeBeforeResize).value_or(""))
        .value_or(storage::capacity_of(volume));
  }

  bool has_status_of(const Object& volume) const {
    const auto* status = claim_.as<PersistentVolumeClaim>()->status();
    return storage::phase_of(claim_) == "Bound" && status &&
           storage::capacity_in_status(claim_) == size_for_status(volume) &&
           strings_of(status->access_modes()) ==
               strings_of(volume.as<PersistentVolume>()->spec()->access_modes());
  }
  Write status_like(const Object& volume) const {
    json::object status = bound_status(access_modes_of(volume), size_for_status(volume));
    const auto* attributes = volume.as<PersistentVolume>()->spec()->volume_attributes_class_name();
    if (attributes && storage::phase_of(claim_) == "Pending")
      status["currentVolumeAttributesClassName"] = text_of(attributes);
    return patch_status(claim_, std::move(status));
  }

  // ---- pools ----
  // Not set: a new volume of that class needs none.
  std::optional<PoolShare> new_share(const Object& c, const Object& node) const {
    if (!storage::has_snapshots(c)) return std::nullopt;
    return PoolShare{std::string(node.name()), storage::new_volume_name(claim_),
                     storage::requested(claim_).units()};
  }

  Status check_share(const std::optional<PoolShare>& share) const {
    if (!share) return {};
    Object node = object_in_cache(v_.nodes, share->node);
    if (!node) return Error(Code::kNotFound, "node " + in_quotes(share->node) + " doesn't exist");
    storage::PoolDemands wanted{{share->volume, share->bytes}};
    for (const auto& [claim, other] : v_.promised) {
      if (other.node == share->node) wanted.emplace(other.volume, other.bytes);
    }
    return storage::check_pool_room(node, v_.volumes, wanted);
  }

  // ---- claims that name their volume ----
  Plan bind_to_requested() const {
    std::string name = storage::volume_of(claim_);
    Object volume = object_in_cache(v_.volumes, name);
    if (!volume)
      return waiting(
          {"FailedBinding", "the requested volume " + in_quotes(name) + " doesn't exist"});
    if (!storage::claim_key_of(volume).empty() && !storage::is_reserved_for(volume, claim_) &&
        !storage::restores(claim_, volume))
      return waiting({"FailedBinding",
                      "the requested volume " + in_quotes(name) + " is bound to another claim",
                      true});
    std::string mismatch = storage::Requirements(claim_).mismatch(volume);
    // The volume was the claim's own, even if an expansion wasn't finished.
    if (!mismatch.empty() && !storage::restores(claim_, volume))
      return waiting({"VolumeMismatch",
                      "can't bind to the requested volume " + in_quotes(name) + ": " + mismatch,
                      true});
    return bind(volume);
  }

  // ---- claims that take any volume ----
  std::string default_class() const {
    std::vector<Object> all;
    for (const auto& [key, c] : v_.classes) all.push_back(c);
    return storage::default_class_among(all);
  }

  Plan find_volume(const std::string& class_name) const {
    Object c = object_in_cache(v_.classes, class_name);
    if (snapshots::is_clone(claim_, c)) return clone(c);
    bool waits = c && storage::waits_for_consumer(c);
    Object volume = storage::best_volume(
        v_.volumes, claim_, [&](const Object& each) { return !waits && v_.is_free(each); });
    if (volume) return bind(volume);
    auto node = claim_.annotation(storage::kSelectedNode);
    if (Object user = object_in_cache(v_.nodes, v_.user_node); waits && !node && user)
      return place_on(c, user);
    if (waits && !node && snapshots::data_source_of(claim_) &&
        storage::provisioner_of(c) == storage::kLocalProvisioner)
      return provision(c, node);  // reports that the class has no clones
    if (waits && !node)
      return waiting({"WaitForFirstConsumer",
                      "waiting for a Pod that uses the claim: it decides where the volume is"});
    if (class_name.empty())
      return waiting(
          {"FailedBinding",
           "no existing volume suits the claim, and it has no StorageClass to create one"});
    if (c) return provision(c, node);
    std::string missing = "storageclass.storage.k8s.io " + in_quotes(class_name) + " not found";
    if (class_name == storage::kSnapshotClass) missing.append("; ").append(storage::kHowToGetPool);
    return waiting({"ProvisioningFailed", missing, true});
  }

  Plan clone(const Object& c) const {
    if (auto why = storage::refusal_of(claim_, storage::provisioner_of(c), true); !why.empty())
      return waiting({"ProvisioningFailed", why, true});
    Origin origin = find_origin(claim_, *v_.sources, v_.now);
    if (origin.files.empty()) return std::move(origin.plan);
    const Object node = object_in_cache(v_.nodes, origin.node);
    auto refusal = [&](const std::string& why) {
      return retrying("ProvisioningFailed",
                      "can't clone on " + origin.node + ", which has the source: " + why);
    };
    if (!node) return refusal("the node doesn't exist");
    if (!storage::allows(c, {node.name(), [&](std::string_view key) { return node.label(key); }}))
      return refusal("the class's allowedTopologies exclude the node");
    if (Status s = check_share(new_share(c, node)); !s) return refusal(s.error().message);
    Plan out = create(c, node);
    make_object(make_object(out.writes.front().body, "metadata"),
                "annotations")[storage::kClonedFrom] = origin.files;
    return out;
  }

  // A Pod that names its node never reaches the scheduler, which chooses for other Pods.
  Plan place_on(const Object& c, const Object& node) const {
    storage::NodeView view{node.name(), [&](std::string_view key) { return node.label(key); }};
    Object volume = storage::best_volume(v_.volumes, claim_, [&](const Object& each) {
      return v_.is_free(each) && storage::is_reachable(each, view);
    });
    if (volume) return bind(volume);
    std::string provisioner = storage::provisioner_of(c);
    // An outside provisioner removes the selection if it can't serve the node.
    bool refused =
        provisioner != storage::kLocalProvisioner && claim_.annotation(storage::kClaimProvisioner);
    refused |= provisioner == storage::kLocalProvisioner && guests::is_guest(node);
    if (provisioner == storage::kNoProvisioner || refused || !storage::allows(c, view))
      return waiting({"FailedBinding",
                      "the claim's Pod names the node " + in_quotes(node.name()) +
                          ", for which the class " + in_quotes(c.name()) + " provides no volume",
                      true});
    if (Status s = check_share(new_share(c, node)); !s)
      return retrying("ProvisioningFailed", s.error().message);
    json::object annotations{{storage::kSelectedNode, node.name()}};
    return {.writes = {patch(claim_, {{"metadata", {{"annotations", std::move(annotations)}}}})}};
  }

  Plan provision(const Object& c, std::optional<std::string_view> selected) const {
    std::string provisioner = storage::provisioner_of(c);
    if (provisioner == storage::kNoProvisioner)
      return waiting({"FailedBinding", "no existing volume suits the claim, and the class " +
                                           in_quotes(c.name()) + " creates none"});
    if (selected && !object_in_cache(v_.nodes, std::string(*selected)))
      return select_again("node " + in_quotes(*selected) + " doesn't exist");
    if (provisioner != storage::kLocalProvisioner) return leave_to(provisioner);
    if (std::string why = storage::refusal_of(claim_, provisioner); !why.empty())
      return waiting({"ProvisioningFailed", why, true});
    std::string refusal = "no node is ready for a new volume";
    auto has_room = [&](const Object& node) {
      Status room = check_share(new_share(c, node));
      if (!room) refusal = room.error().message;
      return room.ok();
    };
    Object node = selected ? object_in_cache(v_.nodes, std::string(*selected))
                           : choose_node(c, v_.nodes, v_.volumes, has_room);
    if (!node) return retrying("ProvisioningFailed", refusal);
    if (guests::is_guest(node)) return select_again("a guest node can't keep a local volume");
    if (!has_room(node)) return select_again(refusal);
    return create(c, node);
  }

  // Outside programs find the claims that they have to serve by these annotations.
  Plan leave_to(const std::string& provisioner) const {
    Plan out = waiting({"ExternalProvisioning",
                        "waiting for the provisioner " + provisioner + " to create a volume"});
    if (claim_.annotation(storage::kClaimProvisioner) != provisioner)
      out.writes = {patch(claim_, {{"metadata",
                                    {{"annotations",
                                      {{storage::kClaimProvisioner, provisioner},
                                       {kOldExternalProvisioner, provisioner}}}}}})};
    return out;
  }

  // The scheduler chooses another node once the annotation is gone.
  Plan select_again(std::string why) const {
    json::object annotations{{storage::kSelectedNode, nullptr}};
    return {.writes = {patch(claim_, {{"metadata", {{"annotations", std::move(annotations)}}}})},
            .report = Report{"ProvisioningFailed", std::move(why), true}};
  }

  Plan create(const Object& c, const Object& node) const {
    json::object volume = new_volume(claim_, c, node);
    std::string name(volume.at("metadata").at("name").as_string());
    json::array modes = volume.at("spec").at("accessModes").as_array();
    ObjectKey key{&schema::builtin_kind("", "persistentvolumes"), "", name};
    Plan out;
    out.writes = {{.key = key, .body = std::move(volume), .create = true},
                  {.key = key, .body = {{"status", phase("Bound")}}, .subresource = "status"},
                  refer_to(claim_, name,
                           {{storage::kClaimProvisioner, storage::kLocalProvisioner},
                            {kOldExternalProvisioner, storage::kLocalProvisioner}}),
                  patch_status(claim_, bound_status(std::move(modes), storage::requested(claim_)))};
    out.report = Report{"ProvisioningSucceeded",
                        "created the volume " + name + " on node " + std::string(node.name())};
    out.volume = name;
    out.share = new_share(c, node);
    return out;
  }

  // ---- binding ----
  json::object phase(const char* name) const {
    return {{"phase", name}, {"lastPhaseTransitionTime", time_text(v_.now)}};
  }

  Plan bind(const Object& volume) const {
    Plan out;
    out.volume = volume.name();
    if (storage::claim_uid_of(volume) != claim_.uid()) {
      json::object body{{"spec",
                         {{"claimRef",
                           {{"apiVersion", "v1"},
                            {"kind", "PersistentVolumeClaim"},
                            {"namespace", claim_.ns()},
                            {"name", claim_.name()},
                            {"uid", claim_.uid()}}}}}};
      if (storage::claim_key_of(volume).empty())
        body["metadata"] = {{"annotations", {{storage::kBoundByController, "yes"}}}};
      out.writes.push_back(patch(volume, std::move(body)));
    }
    if (storage::phase_of(volume) != "Bound") {
      json::object status = phase("Bound");
      status["message"] = nullptr;
      out.writes.push_back(patch_status(volume, std::move(status)));
    }
    json::object annotations;
    if (claim_.annotation(storage::kRestoresClaim)) annotations[storage::kRestoresClaim] = nullptr;
    out.writes.push_back(refer_to(claim_, std::string(volume.name()), std::move(annotations)));
    out.writes.push_back(status_like(volume));
    return out;
  }

  const ClaimView& v_;
  const Object& claim_;
};

}  // namespace

Plan plan_claim(const ClaimView& view) {
  return ClaimPlanner(view).plan();
}

json::object ephemeral_claim(const Object& pod, const storage::PodClaim& claim) {
  json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
  json::object source;
  for (const json::value& v : array_in(spec.as_object(), "volumes")) {
    if (text_in(v.as_object(), "name") == claim.volume)
      source = object_in(object_in(v.as_object(), "ephemeral"), "volumeClaimTemplate");
  }
  json::object from = object_in(source, "metadata");
  json::object owner{{"apiVersion", "v1"}, {"kind", "Pod"},      {"name", pod.name()},
                     {"uid", pod.uid()},   {"controller", true}, {"blockOwnerDeletion", true}};
  json::object meta{{"name", claim.name}, {"ownerReferences", json::array{std::move(owner)}}};
  for (const char* part : {"labels", "annotations"}) {
    if (from.contains(part)) meta[part] = from[part];
  }
  return {{"metadata", std::move(meta)}, {"spec", object_in(source, "spec")}};
}

}  // namespace kubus::controllers::volumes
