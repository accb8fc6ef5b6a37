// Surveys the pool, and deletes the snapshots and rounds that retention.h names.
#include <algorithm>

#include "agents/kubelet/storage/snapshots/snapshot_keeper.h"
#include "schemas/lib/base/check.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

bool is_prunable(const SnapshotRecord& record) {
  return snapshots::is_automatic(record.reason) || record.released_at != 0;
}

}  // namespace

bool SnapshotKeeper::start_pruning() {
  constexpr std::chrono::seconds kSurveyWithSnapshotsEvery{1};
  if (ports_.clock.now() < survey_at_) return false;
  SnapshotRecords set_aside;
  bool can_prune = !edges_.spare_rounds().empty();
  for (const auto& [id, record] : records_) {
    can_prune |= is_prunable(record);
    if (record.reason == snapshots::Reason::kSetAside && !is_prunable(record))
      set_aside.emplace(id, record);
  }
  auto found = std::make_shared<PoolSurvey>();
  auto left = std::make_shared<std::set<std::string>>(undeleted_);
  auto survey = [found, left, set_aside, bound = bound_volumes(""),
                 copies = edges_.copies()](const SnapshotFiles& files) {
    std::erase_if(*left, [&](const std::string& id) { return files.remove(id, false).ok(); });
    auto pool = files.survey(bound, copies, set_aside);
    if (!pool) return Status(pool.error());
    *found = *std::move(pool);
    return Status();
  };
  run(survey, [this, found, left,
               pause = can_prune ? kSurveyWithSnapshotsEvery : kSurveyPoolEvery](const Status& s) {
    undeleted_ = *left;
    survey_at_ = ports_.clock.now() + pause;
    if (s) prune(*found);
  });
  return true;
}

// Returns the ids that unfinished reverts and clones read.
std::set<std::string> SnapshotKeeper::needed_snapshots() const {
  std::set<std::string> out;
  for (const auto& [key, object] : reverts_.all()) {
    const snapshots::Revert revert(object);
    if (!revert.has_ended()) out.insert({revert.snapshot_id, std::string(object.uid())});
  }
  for (const auto& [key, volume] : edges_.volumes.all()) {
    const auto source = volume.annotation(storage::kClonedFrom);
    if (source && !volume.annotation(storage::kDirectoryCreated))
      out.emplace(source->substr(0, source->find('/')));
  }
  return out;
}

void SnapshotKeeper::prune(const PoolSurvey& pool) {
  pool_ = pool;
  pool_.spare_rounds = edges_.spare_rounds();
  // The snapshots of a volume that has moved stay as long as its old files.
  for (const auto& [key, volume] : edges_.volumes.all()) {
    if (auto name = volume.annotation(moves::kOldFilesOf)) pool_.volumes.emplace(*name);
  }
  const std::set<std::string> needed = needed_snapshots();
  const int64_t now = ports_.clock.wall_seconds();
  PoolSurvey if_short = pool_;
  if_short.pressure = PoolPressure::kShort;
  ShortageJudge::Survey judged{
      .pressure = pool.pressure,
      .space = pool.space,
      .will_yield = next_to_prune(records_, if_short, needed, now).has_value()};
  for (const auto& [id, bytes] : pool.set_aside_bytes) judged.set_aside_bytes += bytes;
  judge_.update(judged, (ports_.clock.now() - bus::Instant()) / std::chrono::seconds(1));

  // The store may have holds, reverts and undone deletions that the disk lacks.
  PoolSurvey certain = pool_;
  if (!(snapshots_.synced() && reverts_.synced() && edges_.volumes.synced())) {
    if (!pool.is_tight()) return;
    if (!is_almost_full(pool.space)) certain.pressure = PoolPressure::kTight;
  }
  const auto next = next_to_prune(records_, certain, needed, now);
  if (!next) return;
  if (next->area == PoolArea::kRounds) {
    constexpr std::chrono::seconds kAwaitTheirSpace{2};
    survey_at_ = ports_.clock.now() + kAwaitTheirSpace;
    return edges_.drop_rounds(next->id);
  }
  if (KUBUS_HOLDS(ports_.log, is_prunable(records_.at(next->id)) && !needed.contains(next->id)))
    delete_snapshot(next->id);
}

void SnapshotKeeper::delete_snapshot(const std::string& id) {
  static constexpr std::chrono::milliseconds kTurnOfOthers{200};
  const SnapshotRecord record = records_.extract(id).mapped();
  const std::string key = record.ns + "/" + record.name;
  if (is_tight()) ports_.log.warn("the pool is filling up: deleting the snapshot " + key);
  reconciler_.add(key);
  run([id, tight = is_tight()](const SnapshotFiles& files) { return files.remove(id, tight); },
      [this, id, key](const Status& status) {
        if (!status) {
          undeleted_.insert(id);
          return ports_.log.warn("deleting " + key + ": " + status.error().message);
        }
        survey_at_ = ports_.clock.now() + kTurnOfOthers;
      });
}

std::vector<Holder> SnapshotKeeper::largest_set_aside() const {
  constexpr size_t kMaxNamed = 3;
  std::vector<std::pair<int64_t, std::string>> by_size;
  for (const auto& [id, bytes] : pool_.set_aside_bytes) {
    // Nobody should give up files that would free next to nothing.
    if (records_.contains(id) && bytes > pool_.space.total / 200) by_size.emplace_back(bytes, id);
  }
  std::ranges::sort(by_size, std::greater());
  by_size.resize(std::min(by_size.size(), kMaxNamed));
  std::vector<Holder> out;
  out.reserve(by_size.size());
  for (const auto& [bytes, id] : by_size)
    out.push_back({Holder::Kind::kSnapshot, records_.at(id).ns, records_.at(id).name});
  // A change in the order of their sizes isn't worth a write of the Node.
  std::ranges::sort(out, {}, &Holder::name);
  return out;
}

std::vector<Holder> SnapshotKeeper::holders_of(const Subvolume& subvolume) const {
  using Kind = Holder::Kind;
  if (subvolume.area == PoolArea::kBackups) return {{.kind = Kind::kBackup}};
  if (const auto found = records_.find(subvolume.id); found != records_.end()) {
    const SnapshotRecord& record = found->second;
    const Kind kind = record.released_at == 0 ? Kind::kSnapshot : Kind::kDeletedSnapshot;
    return {{kind, record.ns, record.name}};
  }
  const std::string file = files_.layout().record(subvolume.id);
  if (exists(file) && !read_record(read_or_empty(file)))
    return {{.kind = Kind::kDamagedRecord, .name = file}};
  if (undeleted_.contains(subvolume.id)) return {};
  return {{.kind = Kind::kRunningWork}};
}

}  // namespace kubus::kubelet
