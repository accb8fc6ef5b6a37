// Takes snapshots: on request, each hour, and for backups.
#include <fmt/format.h>

#include <algorithm>

#include "agents/kubelet/storage/snapshots/snapshot_keeper.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

bool is_bound_in_pool(const Object& volume) {
  return storage::is_pooled(volume) && storage::phase_of(volume) == "Bound";
}

// Returns the namespace and the name.
std::pair<std::string, std::string> bound_claim_of(const Object& volume) {
  const std::string key = storage::claim_key_of(volume);
  const size_t slash = key.find('/');
  return {key.substr(0, slash), key.substr(slash + 1)};
}

// A claim that two applications only read must not join their databases in one snapshot.
std::vector<storage::PodClaim> writable_claims(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  std::set<std::string_view> writable;
  auto add_mounts = [&](const auto* containers) {
    for (const auto* container : Elements(containers)) {
      for (const auto* mount : Elements(container->volume_mounts())) {
        if (!mount->read_only().value_or(false)) writable.insert(text_of(mount->name()));
      }
    }
  };
  add_mounts(spec->containers());
  add_mounts(spec->init_containers());
  add_mounts(spec->ephemeral_containers());
  for (const auto* volume : Elements(spec->volumes())) {
    const auto* source = volume->persistent_volume_claim();
    if (source != nullptr && source->read_only().value_or(false))
      writable.erase(text_of(volume->name()));
  }
  std::vector<storage::PodClaim> out = storage::claims_of(pod);
  std::erase_if(out,
                [&](const storage::PodClaim& used) { return !writable.contains(used.volume); });
  return out;
}

bool may_write(const Object& pod, std::string_view ns, const SnapshotFiles::Volumes& volumes) {
  return pod.ns() == ns && !pods::is_finished(pod) &&
         std::ranges::any_of(writable_claims(pod), [&](const storage::PodClaim& used) {
           return snapshots::find_claim(volumes, used.name) != nullptr;
         });
}

// Returns null if the volume has no hourly snapshot. Others don't count, because they may be
// deleted or pruned much earlier.
const SnapshotRecord* last_hourly(const SnapshotRecords& records, const std::string& volume) {
  const SnapshotRecord* out = nullptr;
  for (const auto& [id, record] : records) {
    if (record.reason != snapshots::Reason::kHourly || !record.has_volume(volume)) continue;
    if (out == nullptr || record.time > out->time) out = &record;
  }
  return out;
}

}  // namespace

SnapshotKeeper::Volumes SnapshotKeeper::bound_volumes(std::string_view ns) const {
  Volumes out;
  for (const auto& [key, volume] : edges_.volumes.all()) {
    if (!is_bound_in_pool(volume)) continue;
    const auto [claim_ns, claim] = bound_claim_of(volume);
    if (!ns.empty() && claim_ns != ns) continue;
    out.push_back(
        {.claim = claim, .name = key.second, .bytes = storage::capacity_of(volume).units()});
  }
  return out;
}

// An ephemeral claim ends with its Pod, so a snapshot that had it could never be reverted to.
SnapshotKeeper::Volumes SnapshotKeeper::group_of(const std::string& ns,
                                                 const std::string& claim) const {
  const Volumes here = bound_volumes(ns);
  Volumes out;
  auto add = [&](const std::string& name) {
    const snapshots::Volume* volume = snapshots::find_claim(here, name);
    if (volume != nullptr && snapshots::find_claim(out, name) == nullptr) out.push_back(*volume);
  };
  add(claim);
  for (size_t next = 0; next < out.size(); ++next) {
    for (const auto& [key, pod] : edges_.pods.all()) {
      if (!may_write(pod, ns, {out[next]})) continue;
      for (const storage::PodClaim& used : writable_claims(pod)) {
        if (!used.ephemeral) add(used.name);
      }
    }
  }
  return out;
}

// A container that started now wouldn't be frozen, and could write between two volumes' snapshots.
// But a lock would fail a backup that is running.
SnapshotFiles::Containers SnapshotKeeper::prepare_freeze(const std::string& ns,
                                                         const Volumes& volumes) {
  if (volumes.size() > 1 && !backed_up_.contains(volumes.front().name)) locked_ = volumes;
  return writers_of(ns, volumes);
}

SnapshotFiles::Containers SnapshotKeeper::writers_of(const std::string& ns,
                                                     const Volumes& volumes) const {
  SnapshotFiles::Containers out;
  for (const auto& [key, pod] : edges_.pods.all()) {
    if (!may_write(pod, ns, volumes)) continue;
    for (std::string& id : edges_.containers_of(pod)) out.insert(std::move(id));
  }
  return out;
}

void SnapshotKeeper::take(SnapshotRecord record, Job condition, Done done) {
  if (record.time == 0) record.time = ports_.clock.wall_seconds();
  auto job = [record, condition = std::move(condition),
              writers = prepare_freeze(record.ns, record.volumes)](const SnapshotFiles& files) {
    if (condition) {
      if (Status s = condition(files); !s) return s;
    }
    return files.take(record, writers);
  };
  run(job, [this, record, done = std::move(done)](const Status& status) {
    if (status) records_[record.id] = record;
    reconciler_.add(record.ns + "/" + record.name);
    done(status);
  });
}

SnapshotKeeper::Job SnapshotKeeper::room_check(const SnapshotRecord& record) const {
  if (pool_.sizes_are_limits) {
    // Pruning keeps room for a rewrite of all claims, and that is all that a snapshot can cost.
    if (pool_.pressure != PoolPressure::kShort || shortage() != PoolShortage::kFull) return nullptr;
    return [](const SnapshotFiles&) -> Status {
      return Error(Code::kInvalid,
                   "the pool is nearly full; delete a manual or set-aside snapshot, or let an "
                   "administrator enlarge the pool");
    };
  }
  return [record, all = bound_volumes(""), records = records_](const SnapshotFiles& files) {
    return files.check_room(record, all, records);
  };
}

bool SnapshotKeeper::start_requested() {
  constexpr int64_t kPatienceSeconds = 60;
  const int64_t now = ports_.clock.wall_seconds();
  for (const auto& [key, object] : snapshots_.all()) {
    const snapshots::Snapshot wanted(object);
    if (wanted.phase != snapshots::Phase::kPending || wanted.id != object.uid()) continue;
    if (records_.contains(wanted.id) || failures_.contains(wanted.id)) continue;
    const SnapshotRecord record{.id = wanted.id,
                                .ns = key.first,
                                .name = key.second,
                                .note = wanted.note,
                                .reason = wanted.reason,
                                .volumes = group_of(key.first, wanted.claim),
                                .uid = wanted.id,
                                .listed_at = now,
                                .listed_revision = static_cast<int64_t>(object.revision().value()),
                                .held_until = wanted.held_until};
    if (!is_settled(record.volumes)) {
      auto is_its_volume = [&](const auto& one) {
        return storage::claim_key_of(one.second) == record.ns + "/" + wanted.claim;
      };
      const bool has_left = edges_.volumes.position() >= object.revision() &&
                            std::ranges::none_of(edges_.volumes.all(), is_its_volume);
      if (has_left || now - object.meta().creation_timestamp().value_or(0) > kPatienceSeconds)
        fail(object, "pvc/" + wanted.claim + " has no files on this node, or is being reverted");
      continue;
    }
    Job condition;
    if (wanted.reason == snapshots::Reason::kManual)
      condition = with_share_check(record, room_check(record));
    take(record, condition, [this, object = object](const Status& status) {
      if (!status) fail(object, status.error().message);
    });
    return true;
  }
  return false;
}

bool SnapshotKeeper::is_settled(const Volumes& volumes) const {
  return !volumes.empty() && std::ranges::all_of(volumes, [this](const snapshots::Volume& volume) {
    return edges_.volumes.find("", volume.name).annotation(storage::kDirectoryCreated) &&
           !is_reverted(volume.name);
  });
}

void SnapshotKeeper::start_hourly() {
  constexpr int64_t kHourSeconds = 3600;
  constexpr size_t kUniqueDigits = 8;
  if (is_tight()) return;
  const int64_t now = ports_.clock.wall_seconds();
  std::erase_if(checked_at_,
                [&](const auto& at) { return std::abs(now - at.second) >= kHourSeconds; });
  for (const auto& [key, volume] : edges_.volumes.all()) {
    const std::string& name = key.second;
    if (!is_bound_in_pool(volume) || volume.annotation(storage::kEphemeralVolume)) continue;
    const SnapshotRecord* last = last_hourly(records_, name);
    const int64_t since = last ? last->time : volume.meta().creation_timestamp().value_or(0);
    if (checked_at_.contains(name) || std::abs(now - since) < kHourSeconds) continue;
    const auto [ns, claim] = bound_claim_of(volume);
    const Volumes group = group_of(ns, claim);
    if (!is_settled(group)) continue;
    checked_at_[name] = now;
    const std::string id = ports_.random.uuid();
    Job condition;
    if (last != nullptr) {
      condition = [name, before = last->id](const SnapshotFiles& files) -> Status {
        if (files.has_changed(name, before)) return {};
        return Error(Code::kAlreadyExists, "nothing has changed");
      };
    }
    return take({.id = id,
                 .ns = ns,
                 .name = snapshots::name_prefix(claim) + id.substr(0, kUniqueDigits),
                 .reason = snapshots::Reason::kHourly,
                 .volumes = group},
                condition, [this, volume = volume](const Status& status) {
                  if (status || status.error().code == Code::kAlreadyExists) return;
                  edges_.recorder.warning(volume, "SnapshotFailed", status.error().message);
                });
  }
}

void SnapshotKeeper::keep_old_files(const SnapshotRecord& record, Done done) {
  ordered_jobs_.emplace_back([this, record, done = std::move(done)] {
    if (record.is_round && records_.contains(record.id)) return done({});
    if (record.is_round) return take(record, nullptr, done);
    for (const snapshots::Volume& one : record.volumes) {
      if (is_reverted(one.name) ||
          edges_.is_in_use(record.ns, one.claim, files_.volume_path(one.name)))
        return done(Error(Code::kUnavailable, "pvc/" + one.claim + " is still in use"));
    }
    if (!records_.contains(record.id)) return take(record, nullptr, done);
    auto check = [record](const SnapshotFiles& files) -> Status {
      for (const snapshots::Volume& one : record.volumes) {
        if (!files.has_same_files(one.name, record.id))
          return Error(Code::kConflict, "localsnapshot/" + record.name + " has other files");
      }
      return {};
    };
    run(check, done);
  });
  wake();
}

void SnapshotKeeper::take_for_backup(const std::string& ns, const std::vector<std::string>& claims,
                                     BackupDone done) {
  // Plain claims must not depend on the pool's health.
  const Volumes pooled = bound_volumes(ns);
  const bool has_pooled = std::ranges::any_of(claims, [&](const std::string& claim) {
    return snapshots::find_claim(pooled, claim) != nullptr;
  });
  if (!has_pooled) return done(hold_for_backup({}));
  if (!loaded_) return done(Error(Code::kUnavailable, "the node can't read its pool"));
  ordered_jobs_.emplace_back([this, ns, claims, done = std::move(done)] {
    Volumes volumes = bound_volumes(ns);
    std::erase_if(volumes, [&](const snapshots::Volume& volume) {
      return std::ranges::count(claims, volume.claim) == 0;
    });
    if (volumes.empty()) return done(hold_for_backup({}));
    for (const snapshots::Volume& volume : volumes) {
      if (!backed_up_.contains(volume.name) && !is_reverted(volume.name)) continue;
      return done(Error(Code::kConflict, "another backup or a revert uses pvc/" + volume.claim));
    }
    run([volumes, writers = prepare_freeze(ns, volumes)](
            const SnapshotFiles& files) { return files.take_for_backup(volumes, writers); },
        [this, volumes, done](const Status& status) {
          const BackupSnapshot held = hold_for_backup(volumes);  // also removes a failed one
          if (!status) return done(status.error());
          done(held);
        });
  });
  wake();
}

BackupSnapshot SnapshotKeeper::hold_for_backup(const Volumes& volumes) {
  auto paths = std::make_shared<std::map<std::string, std::string>>();
  if (volumes.empty()) return paths;
  for (const snapshots::Volume& volume : volumes) {
    backed_up_.insert(volume.name);
    (*paths)[volume.claim] = files_.backup_path(volume.name);
  }
  auto remove = [this, volumes] {
    run([volumes](const SnapshotFiles& files) { return files.remove_for_backup(volumes); },
        [this, volumes](const Status& status) {
          if (!status) ports_.log.warn("deleting a backup's snapshot: " + status.error().message);
          for (const snapshots::Volume& volume : volumes) backed_up_.erase(volume.name);
        });
  };
  auto release = lifetime_.bind([this, remove] {
    ordered_jobs_.emplace_front(remove);
    wake();
  });
  return {paths.get(), [paths, release](const auto* /*same*/) { release(); }};
}

}  // namespace kubus::kubelet
