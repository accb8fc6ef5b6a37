#include "agents/kubelet/storage/standbys/standby_disk.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "agents/kubelet/storage/moves/move_files.h"
#include "bus/ports/lanes.h"
#include "schemas/lib/base/check.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/snapshots.h"

namespace kubus::kubelet {
namespace {

using DiskPaths = std::vector<std::filesystem::path>;

// Rounds share the second lane with all else that freezes containers or replaces a volume.
constexpr std::string_view kDiskLane = "standbys", kFreezerLane = "snapshots";

DiskPaths sorted_entries(const std::filesystem::path& directory) {
  DiskPaths out;
  std::error_code code;
  for (std::filesystem::directory_iterator at(directory, code), end; !code && at != end;
       at.increment(code))
    out.push_back(at->path());
  std::ranges::sort(out);
  return out;
}

Result<RoundHistory> read_round_history(const std::string& state_dir) {
  const std::string file = pool::PoolLayout(state_dir).round_history();
  if (::access(file.c_str(), F_OK) != 0 && errno == ENOENT) return RoundHistory("");
  const auto text = read_file(file);
  if (!text) return text.error();
  return RoundHistory(*text);
}

// The blocking work on the volumes of one record.
struct RoundFiles {
  std::string live(const moves::Volume& volume) const {
    return path_of_directory(state_dir, directory_name(volume.name, true));
  }
  std::string folder(const moves::Volume& volume) const {
    return folder_of_rounds(state_dir, volume.name);
  }
  Status sync() const { return subvolumes->sync(pool::PoolLayout(state_dir).root()); }

  bool differs_from(const std::string& round) const {
    return std::ranges::any_of(volumes, [&](const moves::Volume& one) {
      return !exists(folder(one) + round) ||
             subvolumes->has_changed(live(one), folder(one) + round);
    });
  }

  Status snapshot_each(const std::string& round) const {
    for (const moves::Volume& one : volumes) {
      Status s = subvolumes->create_folder(folder(one));
      if (s) s = subvolumes->create_snapshot(live(one), folder(one) + round);
      if (!s) return Error(Code::kInternal, "pvc/" + one.claim + ": " + s.error().message);
    }
    return {};
  }

  // The snapshot of one volume is like a power cut even without a freeze.
  Status take(const std::string& round, const std::set<std::string>& writers) const {
    if (volumes.size() == 1) return snapshot_each(round);
    return subvolumes->while_frozen(writers, [&]() -> Status {
      Status s = sync();
      if (s) s = snapshot_each(round);
      if (s) s = sync();
      // A container that has just started isn't frozen.
      if (s && differs_from(round))
        return Error(Code::kUnavailable, "the claims were written between their snapshots");
      return s;
    });
  }

  // Only after the snapshot, so that no image of the disk has the entry without the files.
  Status add_to_history(const std::string& round) const {
    auto history = read_round_history(state_dir);
    if (!history) return history.error();
    if (!history->add(round)) return {};
    const Status s = write_file(pool::PoolLayout(state_dir).round_history(), history->text());
    return s ? sync_directory(pool::PoolLayout(state_dir).root()) : s;
  }

  std::shared_ptr<Subvolumes> subvolumes;
  std::string state_dir;
  std::vector<moves::Volume> volumes;
};

}  // namespace

StandbyDisk::StandbyDisk(bus::Ports ports, std::shared_ptr<Subvolumes> subvolumes,
                         std::string state_dir)
    : ports_(ports), subvolumes_(std::move(subvolumes)), state_dir_(std::move(state_dir)) {
  for (const auto& path : sorted_entries(state_dir_ + "/standbys")) {
    if (path.extension() != ".json") continue;
    const auto record = read_standby_record(read_or_empty(path));
    if (!record) unreadable_.push_back(path.stem());
    if (record) records_[record->uid] = *record;
    if (record) rounds_at_start_.insert(record->rounds.begin(), record->rounds.end());
  }
}

void StandbyDisk::run(std::string_view lane, std::function<Status()> job, Done done) {
  auto status = std::make_shared<Status>();
  ports_.workers.run(
      lane, [status, job = std::move(job)] { *status = job(); },
      lifetime_.bind([status, done = std::move(done)] { done(*status); }));
}

// ---- records ----

std::string StandbyDisk::record_file(const std::string& uid) const {
  return state_dir_ + "/standbys/" + uid + ".json";
}

std::string StandbyDisk::overrule_file(const StandbyRecord& record) const {
  return state_dir_ + "/standbys/" + record.uid + ".valid";
}

Status StandbyDisk::check_readable(const std::string& volume) const {
  for (const std::string& uid : unreadable_) {
    if (records_.contains(uid) || !exists(record_file(uid))) continue;
    if (!exists(folder_of_rounds(state_dir_, volume))) break;
    return Error(Code::kUnavailable, record_file(uid) +
                                         " is damaged, and may be about the standby of " + volume +
                                         "; to go on without it, remove it");
  }
  return {};
}

void StandbyDisk::save(const StandbyRecord& record, Done done) {
  std::vector<Pin> pins;
  pins.reserve(record.rounds.size());
  for (const std::string& round : record.rounds) pins.push_back(pin(round));
  auto job = [folder = state_dir_ + "/standbys", file = record_file(record.uid),
              text = record_text(record)] {
    Status s = exists(file) ? Status() : make_durable_directory(folder);
    if (s) s = write_file(file, text, kSecretMode);
    return s ? sync_directory(folder) : s;
  };
  const auto saving = saving_.insert(record.uid);
  run(kDiskLane, job, [this, record, pins, saving, done = std::move(done)](const Status& status) {
    saving_.erase(saving);
    if (status) records_[record.uid] = record;
    if (!status) ports_.log.warn("recording a standby: " + status.error().message);
    if (done) done(status);
  });
}

void StandbyDisk::inherit(StandbyRecord* record) const {
  for (const auto& [uid, other] : records_) {
    if (other.shares_volume(*record) && !other.is_damaged)
      record->rounds.insert(record->rounds.end(), other.rounds.begin(), other.rounds.end());
  }
}

std::vector<StandbyRecord> StandbyDisk::ended_with_rounds() const {
  std::vector<StandbyRecord> out;
  for (const auto& [uid, record] : records_) {
    if (!record.is_active() && !record.rounds.empty() && !saving_.contains(uid))
      out.push_back(record);
  }
  return out;
}

void StandbyDisk::drop_rounds(StandbyRecord ended) {
  if (!KUBUS_HOLDS(ports_.log, !ended.is_active())) return;
  ended.rounds.clear();
  records_[ended.uid] = ended;  // the pool must get its space even if the save fails
  save(ended, nullptr);
}

void StandbyDisk::tidy(bool is_pool_tight) {
  // A dead source may ask about a switch long after it.
  constexpr int64_t kRememberSwitchSeconds = 366 * snapshots::kKeptSeconds;
  for (const StandbyRecord& ended : ended_with_rounds()) {
    const bool has_heir = std::ranges::any_of(records_, [&](const auto& other) {
      return other.second.is_active() && other.second.shares_volume(ended);
    });
    if (has_heir) drop_rounds(ended);
  }
  std::erase_if(records_, [this](const auto& entry) {
    const auto& [uid, record] = entry;
    if (record.is_active() || !record.rounds.empty() || saving_.contains(uid)) return false;
    const int64_t age = ports_.clock.wall_seconds() - record.ended_at;
    if (record.role == StandbyRole::kPromoted && age < kRememberSwitchSeconds) return false;
    std::error_code code;
    std::filesystem::remove(record_file(uid), code);
    return !code;
  });
  if (!sweeps_ && exists(pool_.rounds())) sweep(is_pool_tight);
}

// ---- the pool ----

std::vector<Holder> StandbyDisk::holders_of(const Subvolume& round) const {
  std::vector<Holder> out;
  bool has_record = false;
  for (const auto& [uid, record] : records_) {
    if (!record.has_volume(round.volume)) continue;
    has_record = true;
    const auto kind = record.is_active() ? Holder::Kind::kStandby : Holder::Kind::kEndedStandby;
    if (std::ranges::count(record.rounds, round.id) > 0)
      out.push_back({kind, record.ns, record.name});
  }
  if (!has_record && !check_readable(round.volume))
    out.push_back({.kind = Holder::Kind::kDamagedRecord, .name = record_file(unreadable_.front())});
  const bool is_pinned = std::ranges::any_of(pins_, [&](const auto& weak) {
    const Pin pin = weak.lock();
    return pin && *pin == round.id;
  });
  if (is_pinned && out.empty()) out.push_back({.kind = Holder::Kind::kRunningWork});
  return out;
}

// A round is pinned before it is created, so one that has no holder now never will.
void StandbyDisk::sweep(bool is_pool_tight) {
  DiskPaths unneeded;
  for (const auto& folder : sorted_entries(pool_.rounds())) {
    const std::string volume = folder.filename();
    for (const auto& path : sorted_entries(folder)) {
      if (holders_of({PoolArea::kRounds, volume, path.filename(), path}).empty())
        unneeded.push_back(path);
    }
    const bool has_record = std::ranges::any_of(
        records_, [&](const auto& one) { return one.second.has_volume(volume); });
    std::error_code not_empty;
    if (!has_record && check_readable(volume)) std::filesystem::remove(folder, not_empty);
  }
  if (unneeded.empty()) return;
  sweeps_ = true;
  auto job = [unneeded, is_pool_tight, subvolumes = subvolumes_, pool = pool_.root()] {
    for (const auto& path : unneeded) {
      // A stream can also leave plain files. What is still being sent goes in a later sweep.
      std::error_code ignored;
      (void)subvolumes->remove(path);
      std::filesystem::remove_all(path, ignored);
    }
    if (is_pool_tight) subvolumes->await_deletions(pool);
    return Status();
  };
  run(bus::hanging_lane("old rounds"), job, [this](const Status&) { sweeps_ = false; });
}

bool StandbyDisk::has_pool() const {
  return exists(pool_.volumes());
}

int64_t StandbyDisk::used_percent() const {
  const auto space = subvolumes_->space_of(pool_.root());
  if (!space || space->total < 100) return 0;
  return (space->total - space->available) / (space->total / 100);
}

StandbyDisk::Pin StandbyDisk::pin(std::string round) {
  std::erase_if(pins_, [](const auto& weak) { return weak.expired(); });
  auto out = std::make_shared<const std::string>(std::move(round));
  pins_.push_back(out);
  return out;
}

bool StandbyDisk::has_round(const std::string& volume, const std::string& round) const {
  return !round.empty() && exists(folder_of_rounds(state_dir_, volume) + round);
}

bool StandbyDisk::has_whole_round(const StandbyRecord& record, const std::string& round) const {
  return std::ranges::count(record.rounds, round) > 0 &&
         std::ranges::all_of(record.volumes,
                             [&](const auto& v) { return has_round(v.name, round); });
}

Result<RoundHistory> StandbyDisk::history() const {
  if (!has_pool()) return Error(Code::kUnavailable, "the pool isn't mounted");
  return read_round_history(state_dir_);
}

Result<bool> StandbyDisk::has_seen(const std::string& round) const {
  const auto rounds = history();
  if (!rounds) return rounds.error();
  auto has_it = [&](const std::filesystem::path& folder) {
    return std::ranges::count(sorted_entries(folder), folder / round) > 0;
  };
  return rounds->includes(round) || std::ranges::any_of(sorted_entries(pool_.rounds()), has_it);
}

void StandbyDisk::take(const StandbyRecord& record, const Pin& round, std::set<std::string> writers,
                       std::function<void(const Result<std::string>&)> done) {
  // A round from before this start may be from before a power cut; see btrfs::has_changed().
  std::vector<std::string> earlier = record.rounds;
  if (!earlier.empty() && rounds_at_start_.contains(earlier.front())) earlier.clear();
  auto present = std::make_shared<std::string>(*round);
  auto job = [files = RoundFiles{subvolumes_, state_dir_, record.volumes}, earlier, round, present,
              writers = std::move(writers)]() -> Status {
    if (Status s = files.sync(); !s) return s;
    if (!earlier.empty() && !files.differs_from(earlier.front())) {
      *present = earlier.front();
    } else if (Status s = files.take(*round, writers); !s) {
      return s;
    }
    return files.add_to_history(*present);
  };
  run(kFreezerLane, job, [present, done = std::move(done)](const Status& status) {
    done(status ? Result<std::string>(*present) : status.error());
  });
}

void StandbyDisk::copy_snapshot(const std::vector<std::string>& volumes, const Pin& id, Done done) {
  auto job = [subvolumes = subvolumes_, state_dir = state_dir_, volumes, id]() -> Status {
    const std::string snapshot = pool::PoolLayout(state_dir).snapshot(*id);
    for (const std::string& volume : volumes) {
      const std::string path = folder_of_rounds(state_dir, volume) + *id;
      if (exists(path)) return Error(Code::kUnavailable, "an earlier attempt has left " + path);
      if (Status s = subvolumes->create_snapshot(snapshot + volume, path); !s) return s;
    }
    return {};
  };
  run(kFreezerLane, job, std::move(done));
}

void StandbyDisk::clone(const std::vector<moves::Volume>& volumes, const Pin& round, Done done) {
  auto job = [files = RoundFiles{subvolumes_, state_dir_, volumes}, round]() -> Status {
    for (const moves::Volume& one : files.volumes) {
      const int64_t quota = one.pool_bytes * storage::kQuotaFactor;
      Status s = files.subvolumes->remove(files.live(one));
      if (s) s = files.subvolumes->create_clone(files.folder(one) + *round, files.live(one), quota);
      if (!s) return s;
    }
    return {};
  };
  run(kDiskLane, job, std::move(done));
}

void StandbyDisk::digest(const StandbyRecord& record, const Pin& round,
                         std::function<void(const Result<std::string>&)> done) {
  auto all = std::make_shared<std::string>();
  auto job = [files = RoundFiles{subvolumes_, state_dir_, record.volumes}, round, all]() -> Status {
    for (const moves::Volume& one : files.volumes) {
      const auto digest = files.subvolumes->digest(files.folder(one) + *round);
      if (!digest) return digest.error();
      *all += *digest;
    }
    return {};
  };
  run(bus::hanging_lane("comparisons"), job, [all, done = std::move(done)](const Status& status) {
    done(status ? Result<std::string>(*all) : status.error());
  });
}

}  // namespace kubus::kubelet
