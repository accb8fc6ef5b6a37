// A node's part in LocalSnapshots and VolumeReverts (kinds/storage/snapshots.h). It does one job on
// the disk at a time, and then looks at the present state for the next. Loop thread only.
#pragma once

#include <deque>

#include "agents/kubelet/storage/snapshots/backup_snapshots.h"
#include "agents/kubelet/storage/snapshots/snapshot_files.h"
#include "bus/kit/reconciler.h"
#include "bus/kit/recorder.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class SnapshotKeeper {
 public:
  struct Edges {
    kit::Client& client;
    kit::Recorder& recorder;
    const kit::Informer &pods, &volumes;  // of this node
    std::function<bool()> knows_containers;
    // Returns the ids of the Pod's containers that may run.
    std::function<std::vector<std::string>(const Object& pod)> containers_of;
    // Whether a Pod has mounted, or a restore writes, the directory.
    std::function<bool(const std::string& ns, const std::string& claim, const std::string& path)>
        is_in_use;
    std::function<void()> wake_pods;
    // Returns the volumes whose standby this node is.
    std::function<SnapshotFiles::Volumes()> copies;
    // Calls back when the volumes' standby, if any, has their present files, or with why it hasn't.
    std::function<void(const std::vector<std::string>& volumes, std::function<void(Status)>)>
        await_standby;
    std::function<std::vector<SpareRounds>()> spare_rounds;
    std::function<void(const std::string& standby)> drop_rounds;  // those that are spare
    std::function<bool(std::string_view ns)> is_confined;
  };
  // It follows the store only once the pool is mounted.
  SnapshotKeeper(bus::Ports ports, Edges edges, SnapshotFiles files, const std::string& node);

  // Returns why nothing may begin to use, move or delete the volume's directory now.
  Status check_free(const std::string& volume);
  Status check_not_reverted(const std::string& volume);
  const SnapshotRecords& records() const { return records_; }
  // Takes the snapshot of volumes that have left the node, unless it exists. kUnavailable:
  // something still uses them.
  void keep_old_files(const SnapshotRecord& record, std::function<void(const Status&)> done);
  // See TakeBackupSnapshot.
  using BackupDone = std::function<void(const Result<BackupSnapshot>&)>;
  void take_for_backup(const std::string& ns, const std::vector<std::string>& claims,
                       BackupDone done);

  // ---- the pool, as of the last survey ----
  bool is_tight() const { return pool_.is_tight(); }
  bool has_surveyed() const { return judge_.has_judged(); }
  PoolShortage shortage() const { return judge_.shortage(); }
  // Returns the largest set-aside snapshots.
  std::vector<Holder> largest_set_aside() const;
  // For a snapshot, or the snapshot of a backup.
  std::vector<Holder> holders_of(const Subvolume& subvolume) const;

 private:
  static constexpr std::chrono::seconds kSurveyPoolEvery{5};

  using Volumes = SnapshotFiles::Volumes;
  using Job = std::function<Status(const SnapshotFiles&)>;
  using Done = std::function<void(const Status&)>;

  // ---- snapshot_keeper.cc: the order of jobs. A start_…() returns whether it has begun one.
  void wake(bus::Duration delay = {});
  void start_next();
  void run(Job job, Done done);
  // For a job that is tried again later. Returns whether it has succeeded.
  bool check_or_postpone(const Status& status, std::string_view job);
  void load();
  bool start_saving();

  // ---- pruning.cc ----
  bool start_pruning();
  std::set<std::string> needed_snapshots() const;
  void prune(const PoolSurvey& pool);
  void delete_snapshot(const std::string& id);

  // ---- taking.cc ----
  // The volumes of the pool whose claims are bound in that namespace; "": in any.
  Volumes bound_volumes(std::string_view ns) const;
  // The claim's volume and those that share Pods with it, directly or not. Empty: it isn't here.
  Volumes group_of(const std::string& ns, const std::string& claim) const;
  // Whether there are volumes, and all have files that no revert is replacing.
  bool is_settled(const Volumes& volumes) const;
  SnapshotFiles::Containers writers_of(const std::string& ns, const Volumes& volumes) const;
  SnapshotFiles::Containers prepare_freeze(const std::string& ns, const Volumes& volumes);
  // `condition` runs first, on the worker, and may be null.
  void take(SnapshotRecord record, Job condition, Done done);
  Job room_check(const SnapshotRecord& record) const;
  bool start_requested();
  void start_hourly();
  BackupSnapshot hold_for_backup(const Volumes& volumes);

  // ---- fair_share.cc ----
  Job with_share_check(const SnapshotRecord& record, Job first) const;

  // ---- reverts.cc ----
  bool is_reverted(const std::string& volume) const;
  bool start_finishing();
  bool start_revert();
  Result<SnapshotRecord> record_to_set_aside(const Object& object) const;
  void set_aside(const Object& revert, const SnapshotRecord& record);
  void report_revert(kit::Pass& pass, const Object& object);
  std::optional<Status> ask_for_copy(const Object& revert);

  // ---- listing.cc: keeps records and objects alike. The keys are "NAMESPACE/NAME". ----
  void reconcile(kit::Pass& pass);
  bool has_bound_claim(const SnapshotRecord& record) const;
  void adopt(kit::Pass& pass, const Object& object, const SnapshotRecord& record);
  void report_ready(kit::Pass& pass, const Object& object, SnapshotRecord record);
  void report_without_files(kit::Pass& pass, const Object& object);
  void create_object(kit::Pass& pass, SnapshotRecord record);
  void explain_absence(kit::Pass& pass, const SnapshotRecord& record);
  void update(const SnapshotRecord& record);
  void fail(const Object& object, const std::string& why);

  bus::Ports ports_;
  Edges edges_;
  SnapshotFiles files_;
  kit::Informer snapshots_, reverts_;
  kit::Reconciler reconciler_;
  bool loaded_ = false, busy_ = false;
  SnapshotRecords records_;
  std::set<std::string> unsaved_;                             // ids of records
  std::map<std::string, std::string, std::less<>> failures_;  // by the object's uid
  std::map<std::string, std::optional<Status>> copies_;       // on standbys, by the revert's uid
  Volumes locked_;                                            // by the running job
  std::set<std::string> backed_up_;                           // volumes with a BackupSnapshot
  std::deque<std::function<void()>> ordered_jobs_;
  std::map<std::string, int64_t> checked_at_;  // when each volume was last checked for changes
  std::set<std::string> undeleted_;            // ids of pruned snapshots whose deletion has failed
  PoolSurvey pool_;
  ShortageJudge judge_;
  bus::Instant survey_at_, retry_at_, ask_store_at_;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
