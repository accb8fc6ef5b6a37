#include "services/controllers/volumes/clones.h"

#include <fmt/format.h>

#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/controllers/values.h"

namespace kubus::controllers::volumes {
namespace {

using SourceKind = snapshots::DataSource::Kind;

// A hold is renewed when half of it has passed.
constexpr int64_t kHoldSeconds = 3600;

Origin no_origin(std::string why) {
  return {{.report = Report{"ProvisioningFailed", std::move(why), true}, .retry = true}};
}

// Returns the name of the LocalSnapshot; "" if a VolumeSnapshot has none.
std::string snapshot_name_for(const Object& claim, const CloneSources& sources) {
  const snapshots::DataSource source = *snapshots::data_source_of(claim);
  if (source.kind == SourceKind::kLocalSnapshot) return source.name;
  if (source.kind == SourceKind::kClaim) return snapshot_name_of(claim);
  const Object named = find_object(sources.volume_snapshots, claim.ns(), source.name);
  return named ? snapshots::taken_as(named) : "";
}

std::vector<Write> hold(const Object& object, int64_t now) {
  const snapshots::Snapshot snapshot(object);
  if (!is_automatic(snapshot.reason) || snapshot.held_until > now + kHoldSeconds / 2) return {};
  return {patch(object, {{"spec", {{"heldUntil", time_text(now + kHoldSeconds)}}}})};
}

// The store refuses it unless the source is in a pool.
Origin take_snapshot_for(const Object& claim, const std::string& source, int64_t now) {
  Write write = new_snapshot_of(claim, {{"claim", source},
                                        {"reason", name_of(snapshots::Reason::kHourly)},
                                        {"note", "for a clone"},
                                        {"heldUntil", time_text(now + kHoldSeconds)}});
  make_object(write.body, "metadata")["ownerReferences"] = owned_by(claim);
  return {{.writes = {std::move(write)}, .refusal_reason = "ProvisioningFailed"}};
}

}  // namespace

Origin find_origin(const Object& claim, const CloneSources& sources, int64_t now) {
  const snapshots::DataSource source = *snapshots::data_source_of(claim);
  const std::string name = snapshot_name_for(claim, sources);
  if (name.empty()) {
    const bool exists(find_object(sources.volume_snapshots, claim.ns(), source.name));
    return no_origin(fmt::format("volumesnapshot/{} {}", source.name,
                                 exists ? "has no snapshot in a pool" : "doesn't exist"));
  }
  const Object object = find_object(sources.local_snapshots, claim.ns(), name);
  if (!object && source.kind == SourceKind::kClaim)
    return take_snapshot_for(claim, source.name, now);
  if (!object) return no_origin(fmt::format("localsnapshot/{} doesn't exist", name));

  const snapshots::Snapshot snapshot(object);
  if (snapshot.phase == snapshots::Phase::kFailed)
    return no_origin(fmt::format("localsnapshot/{} has failed: {}", name, snapshot.message));
  if (snapshot.phase == snapshots::Phase::kPending) {
    const auto text = fmt::format("waiting for {} to take localsnapshot/{}", snapshot.node, name);
    return {
        {.writes = hold(object, now), .report = Report{"WaitForSnapshot", text}, .retry = true}};
  }
  const auto wanted = claim.annotation(snapshots::kSourceClaim).value_or(snapshot.claim);
  const snapshots::Volume* volume = snapshots::find_claim(snapshot.volumes, wanted);
  if (volume == nullptr)
    return no_origin(fmt::format("localsnapshot/{} has no files of pvc/{}", name, wanted));
  if (storage::requested(claim).units() < volume->bytes) {
    return no_origin(fmt::format("the claim is smaller than its source; request at least {}",
                                 binary_quantity(volume->bytes)));
  }
  if (auto writes = hold(object, now); !writes.empty()) return {{.writes = std::move(writes)}};
  return {{}, snapshot.node, snapshot.id + "/" + volume->name};
}

Plan plan_bound_clone(const Object& claim, const Object& volume, const CloneSources& sources,
                      int64_t now) {
  if (!volume.annotation(storage::kClonedFrom)) return {};
  const Object snapshot =
      find_object(sources.local_snapshots, claim.ns(), snapshot_name_for(claim, sources));
  if (!snapshot || snapshot.terminating()) return {};
  if (!volume.annotation(storage::kDirectoryCreated))
    return {.writes = hold(snapshot, now), .retry = true};
  if (!storage::is_owned_by(snapshot, claim)) return {};
  return {.writes = {deletion(snapshot)}};
}

Object find_object(const storage::Objects& objects, std::string_view ns, std::string_view name) {
  auto at = objects.find(std::pair(std::string(ns), std::string(name)));
  return at == objects.end() ? Object() : at->second;
}

std::string snapshot_name_of(const Object& user) {
  constexpr size_t kUniqueDigits = 8;
  return snapshots::name_prefix(user.name()).append(user.uid().substr(0, kUniqueDigits));
}

Write new_snapshot_of(const Object& user, boost::json::object spec) {
  return creation({&snapshots::kind(), std::string(user.ns()), snapshot_name_of(user)},
                  {{"spec", std::move(spec)}});
}

boost::json::array owned_by(const Object& owner) {
  return {boost::json::object{{"apiVersion", owner.api_version()},
                              {"kind", owner.kind().kind},
                              {"name", owner.name()},
                              {"uid", owner.uid()},
                              {"controller", true}}};
}

std::string binary_quantity(int64_t bytes) {
  constexpr int64_t kKibibyte = 1024;
  if (bytes % kKibibyte != 0) return Quantity::of(bytes).str();
  return Quantity::parse(fmt::format("{}Ki", bytes / kKibibyte))->str();
}

}  // namespace kubus::controllers::volumes
