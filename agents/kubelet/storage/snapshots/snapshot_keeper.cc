#include "agents/kubelet/storage/snapshots/snapshot_keeper.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/check.h"
#include "schemas/lib/object_meta.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

kit::InformerOptions objects_of_node(const schema::KindInfo& kind, const std::string& node) {
  return {.kind = &kind, .field_selector = "spec.nodeName=" + node, .node = node};
}

}  // namespace

SnapshotKeeper::SnapshotKeeper(bus::Ports ports, Edges edges, SnapshotFiles files,
                               const std::string& node)
    : ports_(ports),
      edges_(std::move(edges)),
      files_(std::move(files)),
      snapshots_(ports, edges_.client, objects_of_node(snapshots::kind(), node)),
      reverts_(ports, edges_.client, objects_of_node(snapshots::revert_kind(), node)),
      reconciler_(ports, edges_.client, {.name = "snapshots", .backoff_most = kSurveyPoolEvery},
                  {&snapshots_, &reverts_}, [this](kit::Pass& pass) { reconcile(pass); }) {
  auto on_change = [this](const kit::Informer::Change& change) {
    if (!change.before && !change.now) return;
    if (!change.now) failures_.erase(std::string(change.before.uid()));
    if (!change.now) copies_.erase(std::string(change.before.uid()));
    const Object& object = change.now ? change.now : change.before;
    reconciler_.add(namespaced_name(object), change.event ? change.event->revision() : Revision());
    if (object.kind() == snapshots::revert_kind()) edges_.wake_pods();
    wake();
  };
  snapshots_.on_change(on_change);
  reverts_.on_change(on_change);
  wake();
}

Status SnapshotKeeper::check_not_reverted(const std::string& volume) {
  if (!loaded_ && exists(files_.volume_path(volume))) {
    wake();
    return Error(Code::kUnavailable, "the node hasn't read the snapshots of its pool yet");
  }
  if (is_reverted(volume)) return Error(Code::kUnavailable, volume + " is being reverted");
  return {};
}

Status SnapshotKeeper::check_free(const std::string& volume) {
  if (Status s = check_not_reverted(volume); !s) return s;
  if (std::ranges::count(locked_, volume, &snapshots::Volume::name) > 0)
    return Error(Code::kUnavailable, "the node is taking a snapshot of " + volume);
  return {};
}

void SnapshotKeeper::wake(bus::Duration delay) {
  timer_ = ports_.clock.after(delay, [this] { start_next(); });
}

// Pruning is among the first, because the other jobs may fail for lack of space.
void SnapshotKeeper::start_next() {
  wake(kSurveyPoolEvery);
  if (busy_) return;
  const bool may_retry = ports_.clock.now() >= retry_at_;
  if (!loaded_) {
    if (may_retry && exists(files_.volume_path(""))) load();
    return;
  }
  if (may_retry && (start_finishing() || start_saving())) return;
  if (start_pruning()) return;
  wake(survey_at_ - ports_.clock.now());
  if (!edges_.volumes.synced() || !edges_.knows_containers()) return wake(std::chrono::seconds(1));
  if (start_revert() || start_requested()) return;
  if (ordered_jobs_.empty()) return start_hourly();
  const std::function<void()> job = std::move(ordered_jobs_.front());
  ordered_jobs_.pop_front();
  wake();
  job();
}

void SnapshotKeeper::run(Job job, Done done) {
  if (!KUBUS_HOLDS(ports_.log, !busy_)) return;
  busy_ = true;
  auto status = std::make_shared<Status>();
  ports_.workers.run(
      "snapshots", [status, files = files_, job = std::move(job)] { *status = job(files); },
      lifetime_.bind([this, status, done = std::move(done)] {
        busy_ = false;
        const bool had_locked = !std::exchange(locked_, {}).empty();
        wake();
        done(*status);
        if (had_locked) edges_.wake_pods();
      }));
}

bool SnapshotKeeper::check_or_postpone(const Status& status, std::string_view job) {
  if (status) return true;
  ports_.log.warn(fmt::format("{}: {}", job, status.error().message));
  retry_at_ = ports_.clock.now() + kSurveyPoolEvery;
  return false;
}

void SnapshotKeeper::load() {
  auto found = std::make_shared<SnapshotRecords>();
  auto read = [found](const SnapshotFiles& files) -> Status {
    auto records = files.recover();
    if (!records) return records.error();
    *found = *std::move(records);
    return {};
  };
  run(read, [this, found](const Status& status) {
    if (!check_or_postpone(status, "reading the snapshots")) return;
    loaded_ = true;
    records_ = std::move(*found);
    for (const auto& [id, record] : records_) reconciler_.add(record.ns + "/" + record.name);
    snapshots_.start();
    reverts_.start();
    edges_.wake_pods();
  });
}

bool SnapshotKeeper::start_saving() {
  std::erase_if(unsaved_, [this](const std::string& id) { return !records_.contains(id); });
  if (unsaved_.empty()) return false;
  const SnapshotRecord record = records_.at(unsaved_.extract(unsaved_.begin()).value());
  run([record](const SnapshotFiles& files) { return files.save(record); },
      [this, id = record.id](const Status& status) {
        if (!check_or_postpone(status, "saving the record of a snapshot")) unsaved_.insert(id);
      });
  return true;
}

}  // namespace kubus::kubelet
