// LocalSnapshot and VolumeRevert: their specs, and what they need to begin. write/snapshots.h has
// the rules of their statuses.
#include "services/common/kinds/storage/snapshots.h"

#include <fmt/format.h>

#include <algorithm>

#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

// Returns the PersistentVolume of a claim in a pool. Errors are reasons for forbidden().
Result<Object> pooled_volume_of(const Context& ctx, const std::string& name) {
  const auto claim = ctx.lookup.get(
      {&schema::builtin_kind("", "persistentvolumeclaims"), std::string(ctx.ns), name});
  if (!claim) return Error(Code::kNotFound, fmt::format("pvc/{} doesn't exist", name));
  std::optional<Object> volume;
  if (storage::is_bound(*claim)) {
    volume = ctx.lookup.get(
        {&schema::builtin_kind("", "persistentvolumes"), "", storage::volume_of(*claim)});
  }
  if (!volume || !storage::is_reserved_for(*volume, *claim))
    return Error(Code::kConflict, fmt::format("pvc/{} has no volume yet", name));
  if (storage::is_pooled(*volume)) return *volume;
  return Error(Code::kInvalid,
               fmt::format("the class of pvc/{0} {1}; an administrator converts a "
                           "local claim with `kubus volume move {0} --class snapshots`",
                           name, snapshots::kHasNoSnapshots));
}

// Returns the number of the claim's snapshots. `reason` empty: of all its objects.
size_t count_snapshots(const Context& ctx, std::string_view claim,
                       std::optional<snapshots::Reason> reason) {
  auto counts = [&](const Object& object) {
    const snapshots::Snapshot it(object);
    if (it.claim != claim && snapshots::find_claim(it.volumes, claim) == nullptr) return false;
    return !reason || (it.reason == reason && it.phase != snapshots::Phase::kFailed);
  };
  return std::ranges::count_if(ctx.lookup.in(snapshots::kind(), ctx.ns), counts);
}

// Keeps the fields that the cluster has set, if a manifest lacks them.
void keep_set_fields(const json::object& before, json::object& after) {
  json::object& spec = make_object(after, "spec");
  for (const char* field : {"nodeName", "id", "reason"}) {
    if (text_in(spec, field).empty()) carry(object_in(before, "spec"), spec, field);
  }
}

class LocalSnapshotRules final : public KindBehaviour {
 public:
  void prepare_create(Context& /*ctx*/, json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    if (text_in(spec, "reason").empty()) spec["reason"] = name_of(snapshots::Reason::kManual);
    object["status"] = json::object{{"phase", name_of(snapshots::Phase::kPending)}};
  }

  void prepare_update(Context& /*ctx*/, const json::object& before,
                      json::object& after) const override {
    keep_set_fields(before, after);
  }

  Status admit(Context& ctx, json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    const std::string claim(text_in(spec, "claim"));
    // An undo brings a snapshot back before its claim is bound. Its node checks the id.
    const bool has_files = !text_in(spec, "id").empty();
    if (!check_name(claim).empty() || (has_files && !ctx.actor.starts_with("kubelet:"))) return {};
    const auto volume = pooled_volume_of(ctx, claim);
    if (!volume) return forbidden(ctx.kind, object, volume.error().message);
    spec["nodeName"] = volume->label(storage::kHostname).value_or("");
    if (has_files) {
      const std::string_view node = ctx.actor.substr(ctx.actor.find(':') + 1);
      const json::object& annotations = object_in(object_in(object, "metadata"), "annotations");
      if (text_in(annotations, standbys::kFilesOf) == volume->name()) spec["nodeName"] = node;
      return {};
    }
    if (Status s = check_number(ctx, claim, text_in(spec, "reason")); !s)
      return forbidden(ctx.kind, object, s.error().message);
    spec["id"] = text_in(object_in(object, "metadata"), "uid");
    return {};
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    json::object spec = object_in(object, "spec");
    for (const std::string field : {"claim", "id", "nodeName"}) {
      if (const std::string why = check_name(text_in(spec, field)); !why.empty())
        return errors->invalid("spec." + field, value_in(spec, field), why);
    }
    if (!snapshots::reason_named(text_in(spec, "reason")))
      errors->invalid("spec.reason", spec["reason"], "must be Manual, Release, Hourly or SetAside");
    if (before == nullptr) return;
    carry(object_in(*before, "spec"), spec, "heldUntil");
    if (object_in(*before, "spec") != spec)
      errors->forbidden("spec", "only spec.heldUntil of a LocalSnapshot can be changed");
  }

 private:
  static Status check_number(const Context& ctx, std::string_view claim, std::string_view reason) {
    constexpr size_t kMaxObjects = 100;
    const auto manual = snapshots::Reason::kManual;
    if (reason == name_of(snapshots::Reason::kSetAside))
      return Error(Code::kInvalid, "only a revert sets files aside");
    const size_t limit = reason == name_of(manual) ? snapshots::kMaxManual : kMaxObjects;
    if (count_snapshots(ctx, claim, manual) < limit &&
        count_snapshots(ctx, claim, std::nullopt) < kMaxObjects)
      return {};
    return Error(Code::kInvalid,
                 fmt::format("pvc/{} can have {} manual snapshots, and {} in all; delete one first",
                             claim, snapshots::kMaxManual, kMaxObjects));
  }
};

// Returns why the claim can't return to its files in a snapshot on `node`.
Status check_revertible(const Context& ctx, const snapshots::Volume& wanted,
                        std::string_view node) {
  auto refusal = [&](std::string_view why) {
    return Error(Code::kConflict, fmt::format("pvc/{} {}", wanted.claim, why));
  };
  const auto volume = pooled_volume_of(ctx, wanted.claim);
  if (!volume) return volume.error();
  if (volume->name() != wanted.name || volume->label(storage::kHostname) != node)
    return refusal("was replaced or moved since the snapshot, which can only be cloned");
  for (const Object& object : ctx.lookup.in(moves::kind(), ctx.ns)) {
    if (const moves::Move move(object); move.is_active() && move.has_claim(wanted.claim))
      return refusal(fmt::format("is being moved by volumemove/{}", object.name()));
  }
  for (const Object& object : ctx.lookup.in(snapshots::revert_kind(), ctx.ns)) {
    const snapshots::Revert other(object);
    if (!other.has_ended() && snapshots::find_claim(other.volumes, wanted.claim) != nullptr)
      return refusal(fmt::format("is being reverted by volumerevert/{}", object.name()));
  }
  if (count_snapshots(ctx, wanted.claim, snapshots::Reason::kSetAside) < snapshots::kMaxSetAside)
    return {};
  return refusal(fmt::format("has {} snapshots that reverts have set aside; delete one first",
                             snapshots::kMaxSetAside));
}

// After a switch to a standby, the claim's node may have a copy of the snapshot.
snapshots::Snapshot copy_beside_claim(const Context& ctx, const snapshots::Snapshot& snapshot) {
  const auto volume = pooled_volume_of(ctx, snapshot.claim);
  if (!volume || volume->label(storage::kHostname) == snapshot.node) return snapshot;
  for (const Object& object : ctx.lookup.in(snapshots::kind(), ctx.ns)) {
    snapshots::Snapshot copy(object);
    if (copy.id == snapshot.id && copy.phase == snapshots::Phase::kReady &&
        volume->label(storage::kHostname) == copy.node)
      return copy;
  }
  return snapshot;
}

class VolumeRevertRules final : public KindBehaviour {
 public:
  void prepare_create(Context& /*ctx*/, json::object& object) const override {
    object["status"] = json::object{{"phase", name_of(snapshots::RevertPhase::kFailed)},
                                    {"message", "a copy of an earlier revert changes no files"}};
  }

  void prepare_update(Context& /*ctx*/, const json::object& before,
                      json::object& after) const override {
    keep_set_fields(before, after);
  }

  Status admit(Context& ctx, json::object& object) const override {
    constexpr size_t kUniqueDigits = 8;
    json::object& spec = make_object(object, "spec");
    const std::string name(text_in(spec, "snapshot"));
    if (!check_name(name).empty() || !text_in(spec, "nodeName").empty()) return {};
    const auto found = ctx.lookup.get({&snapshots::kind(), std::string(ctx.ns), name});
    if (!found) return forbidden(ctx.kind, object, "localsnapshot/" + name + " doesn't exist");
    const snapshots::Snapshot snapshot = copy_beside_claim(ctx, snapshots::Snapshot(*found));
    if (snapshot.phase != snapshots::Phase::kReady)
      return forbidden(ctx.kind, object, "localsnapshot/" + name + " isn't Ready");
    for (const snapshots::Volume& volume : snapshot.volumes) {
      if (Status s = check_revertible(ctx, volume, snapshot.node); !s)
        return forbidden(ctx.kind, object, s.error().message);
    }
    spec["nodeName"] = snapshot.node;
    const std::string_view uid = text_in(object_in(object, "metadata"), "uid");
    const Object system = ctx.lookup.get(backups::system_namespace()).value_or(Object());
    object["status"] =
        json::object{{"phase", name_of(snapshots::RevertPhase::kStopping)},
                     {"snapshotId", snapshot.id},
                     {"volumes", snapshots::value_of(snapshot.volumes)},
                     {"setAside", fmt::format("{}aside-{}", snapshots::name_prefix(snapshot.claim),
                                              uid.substr(0, kUniqueDigits))},
                     {"restore", moves::restore_of(system)}};
    return {};
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    constexpr size_t kMaxWorkloads = 100;
    const json::object& spec = object_in(object, "spec");
    for (const std::string field : {"snapshot", "nodeName"}) {
      if (const std::string why = check_name(text_in(spec, field)); !why.empty())
        return errors->invalid("spec." + field, value_in(spec, field), why);
    }
    if (array_in(spec, "workloads").size() > kMaxWorkloads)
      errors->forbidden("spec.workloads", "must name at most 100 workloads");
    if (before != nullptr && object_in(*before, "spec") != spec)
      errors->forbidden("spec", "the spec of a VolumeRevert can't be changed; create another");
  }
};

}  // namespace

KUBUS_KIND("kubus.io", LocalSnapshot, LocalSnapshotRules);
KUBUS_KIND("kubus.io", VolumeRevert, VolumeRevertRules);

}  // namespace kubus::store::kinds
