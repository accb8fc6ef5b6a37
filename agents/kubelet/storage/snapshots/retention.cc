#include "agents/kubelet/storage/snapshots/retention.h"

#include <algorithm>

#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

using NewestFirst = std::vector<const SnapshotRecord*>;

// Returns the ids that the volumes keep while the pool has room.
std::set<std::string> recent_snapshots(const NewestFirst& records, const PoolSurvey& pool) {
  constexpr int64_t kDaySeconds = 86'400;
  std::set<std::string> out;
  for (const std::string& volume : pool.volumes) {
    size_t hourly = 0, releases = 0;
    std::set<int64_t> days;
    for (const SnapshotRecord* record : records) {
      if (!record->has_volume(volume) || record->released_at != 0) continue;
      if (record->reason == snapshots::Reason::kRelease && ++releases <= kKeptReleases)
        out.insert(record->id);
      if (record->reason != snapshots::Reason::kHourly) continue;
      const bool ends_day = days.insert(record->time / kDaySeconds).second;
      if (++hourly <= kKeptHourly || (ends_day && days.size() <= kKeptDaily))
        out.insert(record->id);
    }
  }
  return out;
}

// Anyone who may edit can set a hold, so only the latest few of a volume count.
std::set<std::string> held_snapshots(NewestFirst records, int64_t now) {
  std::set<std::string> out;
  std::ranges::stable_sort(records, std::greater(), &SnapshotRecord::held_until);
  std::map<std::string, size_t> holds;
  for (const SnapshotRecord* record : records) {
    const bool is_held = record->held_until > now && record->released_at == 0 &&
                         snapshots::is_automatic(record->reason);
    if (is_held && ++holds[record->volumes.front().name] <= kKeptHeld) out.insert(record->id);
  }
  return out;
}

// Returns "" if all stay.
std::string next_snapshot(const SnapshotRecords& records, const PoolSurvey& pool,
                          std::set<std::string> needed, int64_t now) {
  NewestFirst sorted;
  for (const auto& [id, record] : records) {
    sorted.push_back(&record);
    if (!record.reverts_to.empty()) needed.insert({id, record.reverts_to});
  }
  std::ranges::stable_sort(sorted, std::greater(), [](const SnapshotRecord* record) {
    return std::pair(record->time, record->listed_revision);
  });
  const std::set<std::string> held = held_snapshots(sorted, now);
  const std::set<std::string> recent = recent_snapshots(sorted, pool);

  std::string oldest_released, oldest_automatic, oldest_held;
  for (const SnapshotRecord* record : sorted) {
    if (needed.contains(record->id)) continue;
    if (held.contains(record->id)) {
      oldest_held = record->id;
    } else if (snapshots::is_automatic(record->reason)) {
      if (!recent.contains(record->id)) return record->id;
      oldest_automatic = record->id;
    } else if (record->released_at != 0) {
      if (now - record->released_at >= snapshots::kKeptSeconds) return record->id;
      oldest_released = record->id;
    }
  }
  if (!pool.is_tight()) return "";
  if (!oldest_released.empty()) return oldest_released;
  if (!oldest_automatic.empty()) return oldest_automatic;
  return pool.pressure == PoolPressure::kShort ? oldest_held : "";
}

bool must_yield(const SpareRounds& rounds, const PoolSurvey& pool, int64_t now) {
  constexpr int64_t kAwaitNextPairSeconds = 60;
  switch (rounds.reason) {
    case SpareRounds::Reason::kEnded:
      return now - rounds.ended_at >=
             (pool.is_tight() ? kAwaitNextPairSeconds : snapshots::kKeptSeconds);
    case SpareRounds::Reason::kSurplus:
      return pool.is_tight();
    case SpareRounds::Reason::kStalled:
      break;
  }
  // Their loss costs a full copy, so it must free something.
  int64_t bytes = 0;
  for (const std::string& volume : rounds.volumes) {
    if (pool.round_bytes.contains(volume)) bytes += pool.round_bytes.at(volume);
  }
  return pool.pressure == PoolPressure::kShort &&
         (bytes > pool.space.total / 100 || is_almost_full(pool.space));
}

}  // namespace

std::optional<Prunable> next_to_prune(const SnapshotRecords& records, const PoolSurvey& pool,
                                      std::set<std::string> needed, int64_t now) {
  std::optional<Prunable> stalled;
  for (const SpareRounds& rounds : pool.spare_rounds) {
    if (!must_yield(rounds, pool, now)) continue;
    const Prunable one{PoolArea::kRounds, rounds.standby};
    if (rounds.reason != SpareRounds::Reason::kStalled) return one;
    stalled = one;
  }
  const std::string id = next_snapshot(records, pool, std::move(needed), now);
  return id.empty() ? stalled : Prunable{PoolArea::kSnapshots, id};
}

// Each of the two bounds is enough. The first counts shared extents for each snapshot, and the
// second counts automatic snapshots, which could be pruned.
bool has_room_for_manual(const std::vector<VolumeRoom>& volumes, int64_t available) {
  bool fits_shares = true;
  int64_t growth = 0;
  for (const VolumeRoom& volume : volumes) {
    const int64_t quota = volume.capacity * storage::kQuotaFactor;
    growth += quota;
    if (!volume.is_taken) {
      growth -= std::min(volume.used, quota);
    } else if (volume.pinned + volume.used + quota > volume.capacity * storage::kShareFactor) {
      fits_shares = false;
    }
  }
  return fits_shares || growth <= available;
}

}  // namespace kubus::kubelet
