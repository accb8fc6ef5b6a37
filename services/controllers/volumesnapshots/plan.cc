#include "services/controllers/volumesnapshots/plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/controllers/values.h"
#include "services/controllers/volumes/clones.h"

namespace kubus::controllers::volumesnapshots {
namespace {

namespace json = boost::json;
using snapshots::Content;
using volumes::find_object, volumes::patch, volumes::Plan, volumes::Report, volumes::Write;

constexpr std::string_view kFinalizer = "kubus.io/snapshot";
// Kubernetes' controller adds this one too, and leaves its removal to the driver.
constexpr std::string_view kContentFinalizer =
    "snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection";
constexpr int64_t kNanosPerSecond = 1'000'000'000;

json::value decoded(const Object& object) {
  return object ? codec::to_value(object.kind(), object.bytes()) : json::value();
}

bool has_own_driver(const Object& snapshot_class) {
  return text_in(decoded(snapshot_class), "driver") == storage::kLocalProvisioner;
}

json::object failed_status(std::string_view why) {
  return {{"readyToUse", false}, {"error", {{"message", why}}}};
}

json::object content_status(const View& view, const Content& content, const Object& local) {
  if (content.local.empty())
    return failed_status("the content's handle must be " + content.ns + "/LOCALSNAPSHOT");
  if (!local) return failed_status("localsnapshot/" + content.local + " doesn't exist");
  const snapshots::Snapshot taken(local);
  if (taken.phase == snapshots::Phase::kFailed) return failed_status(taken.message);
  if (!find_object(view.nodes, "", taken.node))
    return failed_status("its node " + taken.node + " has left the cluster");
  const snapshots::Volume* volume = snapshots::find_claim(taken.volumes, taken.claim);
  if (taken.phase != snapshots::Phase::kReady || volume == nullptr) return {{"readyToUse", false}};
  const int64_t seconds = std::clamp<int64_t>(taken.time, 0, INT64_MAX / kNanosPerSecond);
  return {{"readyToUse", true},
          {"snapshotHandle", namespaced_name(local)},
          {"creationTime", seconds * kNanosPerSecond},
          {"restoreSize", volume->bytes}};
}

class SnapshotPlanner {
 public:
  explicit SnapshotPlanner(const View& view)
      : v_(view),
        snapshot_(view.snapshot),
        value_(decoded(snapshot_)),
        claim_(text_in(object_in(spec(), "source"), "persistentVolumeClaimName")),
        content_name_(text_in(object_in(spec(), "source"), "volumeSnapshotContentName")) {
    if (content_name_.empty()) content_name_ = fmt::format("snapcontent-{}", snapshot_.uid());
    content_ = find_object(v_.contents, "", content_name_);
  }

  Plan plan() const {
    if (snapshot_.terminating()) return release();
    if (!content_) return provision();
    const Content content(content_);
    if (!content.is_own) return {};
    if (content.ns != snapshot_.ns() || content.name != snapshot_.name() ||
        content.is_dynamic == claim_.empty())
      return fail(content_name_ + " needs a snapshotHandle, and must refer to this snapshot");
    Plan out{.writes = follow_policy(content)};
    if (content.uid != snapshot_.uid()) {
      const json::object reference{{"uid", snapshot_.uid()}};
      out.writes.push_back(patch(content_, {{"spec", {{"volumeSnapshotRef", reference}}}}));
    }
    if (snapshots::taken_as(snapshot_) != content.local ||
        !storage::has_finalizer(snapshot_, kFinalizer))
      out.writes.push_back(mark_taken(content.local));
    return out.writes.empty() ? copy_status() : out;
  }

 private:
  const json::object& spec() const { return object_in(value_, "spec"); }

  Plan provision() const {
    const bool was_taken = !snapshots::taken_as(snapshot_).empty();
    if (claim_.empty())
      return was_taken ? fail("the content " + content_name_ + " doesn't exist") : Plan();
    const std::string named = string_in(spec(), "volumeSnapshotClassName");
    const Object chosen =
        named.empty() ? default_class(v_.classes) : find_object(v_.classes, "", named);
    if (chosen ? !has_own_driver(chosen) : !default_class(v_.classes)) return {};
    const Object claim = find_object(v_.claims, snapshot_.ns(), claim_);
    const Object volume = claim ? find_object(v_.volumes, "", storage::volume_of(claim)) : Object();
    // Without a class, only the volume shows the driver.
    if (!was_taken && (named.empty() || !chosen)) {
      const auto why = "pvc/" + claim_ + (claim ? " has no volume yet" : " doesn't exist");
      if (!volume) return {.report = Report{"WaitForClaim", why, !claim}, .retry = true};
      if (volume.annotation(storage::kProvisionedBy) != storage::kLocalProvisioner) return {};
    }
    if (!chosen) return fail("volumesnapshotclass/" + named + " doesn't exist");
    if (!was_taken && !storage::is_pooled(volume))
      return fail("pvc/" + claim_ + " has no volume of a StorageClass with snapshots");
    if (v_.content_kind == nullptr) return {.retry = true};
    return create_content(chosen);
  }

  Plan create_content(const Object& chosen) const {
    Plan out{.refusal_reason = "SnapshotFailed"};
    std::string local = snapshots::taken_as(snapshot_);
    if (local.empty()) {
      local = volumes::snapshot_name_of(snapshot_);
      out.writes.push_back(volumes::new_snapshot_of(snapshot_, {{"claim", claim_}}));
    }
    json::object reference = volumes::owned_by(snapshot_).front().as_object();
    reference.erase("controller");
    reference["namespace"] = snapshot_.ns();
    const json::object content{
        {"driver", storage::kLocalProvisioner},
        {"deletionPolicy", string_in(decoded(chosen), "deletionPolicy")},
        {"volumeSnapshotClassName", chosen.name()},
        {"source", {{"volumeHandle", fmt::format("{}/{}", snapshot_.ns(), local)}}},
        {"volumeSnapshotRef", reference}};
    out.writes.push_back(
        volumes::creation({v_.content_kind, "", content_name_}, {{"spec", content}}));
    // Kubernetes' controller finds no default class for a volume without a CSI driver.
    out.writes.push_back(mark_taken(local));
    make_object(out.writes.back().body, "spec")["volumeSnapshotClassName"] = chosen.name();
    return out;
  }

  Write mark_taken(const std::string& local) const {
    json::object body;
    if (!storage::has_finalizer(snapshot_, kFinalizer))
      body = storage::patch_adding_finalizer(snapshot_, kFinalizer);
    make_object(make_object(body, "metadata"), "annotations")[snapshots::kTakenAs] =
        fmt::format("{}/{}", snapshot_.name(), local);
    return patch(snapshot_, std::move(body));
  }

  // Makes the snapshot own its files exactly if the policy is Delete. Other owners stay.
  std::vector<Write> follow_policy(const Content& content) const {
    const Object local = find_object(v_.local_snapshots, snapshot_.ns(), content.local);
    if (local && content.deletes && local.meta().owner_references() == nullptr)
      return {patch(local, {{"metadata", {{"ownerReferences", volumes::owned_by(snapshot_)}}}})};
    if (local && !content.deletes && storage::is_owned_by(local, snapshot_))
      return {patch(local, {{"metadata", {{"ownerReferences", nullptr}}}})};
    return {};
  }

  Plan copy_status() const {
    json::object status = object_in(decoded(content_), "status");
    status["boundVolumeSnapshotContentName"] = content_name_;
    if (status.erase("snapshotHandle") > 0) {
      status["creationTime"] = time_text(number_in(status, "creationTime") / kNanosPerSecond);
      status["restoreSize"] = volumes::binary_quantity(number_in(status, "restoreSize"));
    }
    return set_status(std::move(status));
  }

  Plan fail(const std::string& why) const {
    Plan out = set_status(failed_status(why));
    out.retry = true;
    return out;
  }

  Plan set_status(json::object wanted) const {
    const json::object& now = object_in(value_, "status");
    auto differs = [&](const char* key) {
      return wanted.contains(key) && wanted.at(key) != value_in(now, key);
    };
    Plan out;
    json::value& error = wanted["error"];
    if (error.is_object()) out.report = Report{"SnapshotFailed", string_in(error, "message"), true};
    if (!differs("readyToUse") && !differs("boundVolumeSnapshotContentName") &&
        (!differs("error") || object_in(now, "error").contains("time")))
      return out;
    if (error.is_object()) error.get_object()["time"] = nullptr;
    out.writes = {volumes::patch_status(snapshot_, std::move(wanted))};
    return out;
  }

  // The transaction fails if the policy has just changed.
  Plan release() const {
    if (!storage::has_finalizer(snapshot_, kFinalizer)) return {};
    for (const auto& [key, claim] : v_.claims) {
      if (claim.ns() != snapshot_.ns() || claim.terminating()) continue;
      const Object volume = find_object(v_.volumes, "", storage::volume_of(claim));
      if (volume && (volume.annotation(storage::kDirectoryCreated) ||
                     !volume.annotation(storage::kClonedFrom)))
        continue;
      const auto source = snapshots::data_source_of(claim);
      if (source && source->name == snapshot_.name() &&
          source->kind == snapshots::DataSource::Kind::kVolumeSnapshot) {
        const std::string why = "it stays until pvc/" + key.second + " has its files or is deleted";
        return {.report = Report{"SnapshotInUse", why, true}, .retry = true};
      }
    }
    Plan out;
    if (const Content content(decoded(content_));
        content.is_own && content.uid == snapshot_.uid()) {
      out.writes = follow_policy(content);
      if (content.deletes) out.writes.push_back(volumes::deletion(content_));
    }
    out.writes.push_back(
        patch(snapshot_, storage::patch_removing_finalizer(snapshot_, kFinalizer)));
    return out;
  }

  const View& v_;
  const Object& snapshot_;
  json::value value_;
  std::string claim_, content_name_;  // `claim_` "": its source is a content
  Object content_;
};

}  // namespace

Plan plan_content(const View& view, const Object& object) {
  const Content content(object);
  const Object local = find_object(view.local_snapshots, content.ns, content.local);
  const bool is_protected = storage::has_finalizer(object, kContentFinalizer);
  const bool is_needed = view.snapshot && view.snapshot.uid() == content.uid &&
                         storage::has_finalizer(view.snapshot, kFinalizer);
  if (object.terminating() && is_protected && !is_needed) {
    Plan out{
        .writes = {patch(object, storage::patch_removing_finalizer(object, kContentFinalizer))}};
    // An undo may have created the VolumeSnapshot again.
    const bool is_used = view.snapshot && snapshots::taken_as(view.snapshot) == content.local;
    if (content.deletes && local && !is_used && local.meta().owner_references() == nullptr)
      out.writes.push_back(volumes::deletion(local));
    return out;
  }
  if (!object.terminating() && !is_protected)
    return {.writes = {patch(object, storage::patch_adding_finalizer(object, kContentFinalizer))}};
  json::object changes =
      map_patch(object_in(decoded(object), "status"), content_status(view, content, local));
  if (changes.empty()) return {};
  return {.writes = {volumes::patch_status(object, std::move(changes))}};
}

Plan plan_snapshot(const View& view) {
  return SnapshotPlanner(view).plan();
}

Object default_class(const storage::Objects& classes) {
  Object out;
  for (const auto& [key, one] : classes) {
    if (!has_own_driver(one)) continue;
    if (one.annotation("snapshot.storage.kubernetes.io/is-default-class") == "true") return one;
    if (!out || one.name() == storage::kSnapshotClass) out = one;
  }
  return out;
}

}  // namespace kubus::controllers::volumesnapshots
