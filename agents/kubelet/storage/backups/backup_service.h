// Carries out the node's part of backups and restores: one backups::Job for each stream. restic
// reaches its repository through that stream, so the node has no credentials of the destination.
// Loop thread only.
//
// Invariant: the check that no Pod uses a directory, and its replacement, are one step of the loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/kubelet/storage/backups/hook_runner.h"
#include "agents/kubelet/storage/snapshots/backup_snapshots.h"
#include "agents/kubelet/volumes/foreign_files.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/backups/job.h"
#include "services/common/net/bytestream/program.h"

namespace kubus::kubelet {

class MoveMarks;

class BackupService {
 public:
  struct Edges {
    Runtime& runtime;
    NodePods pods;
    stream::StartProgram start_program;
    // Called for each Pod that may wait for a directory that now exists.
    std::function<void(const std::string& uid)> on_restored;
    const MoveMarks* marks = nullptr;
    TakeBackupSnapshot take_snapshot = {};  // not set: the node takes none
    // Calls back with the cluster's setting detectDatabases.
    std::function<void(std::function<void(bool)>)> read_detection = [](auto done) { done(false); };
    // Returns the local PersistentVolume of a claim that a Pod of the node uses; empty if unknown.
    std::function<Object(const std::string& ns, const std::string& claim)> volume_of =
        [](const std::string&, const std::string&) { return Object(); };
    SpareBytes spare_bytes = [](const std::string&) { return INT64_MAX; };
    // Calls back once the volume's standby has its present files, or at once if it has no standby.
    std::function<void(const std::string& volume, std::function<void(const Status&)>)>
        await_standby = [](const std::string&, const auto& done) { done(Status()); };
  };

  BackupService(bus::Ports ports, Edges edges, std::string state_dir);
  ~BackupService();
  BackupService(const BackupService&) = delete;

  // Only once `pods.has_listed`.
  void serve(std::unique_ptr<stream::Stream> client);
  // Returns whether a job for the claim is in progress.
  bool uses(std::string_view ns, const std::string& claim) const;
  // Returns whether a restore may still replace the claim's files.
  bool restores(std::string_view ns, const std::string& claim) const;

 private:
  struct Source;
  struct Task;
  using TaskPtr = std::shared_ptr<Task>;

  void on_input(const TaskPtr& task, std::string_view bytes);
  void on_client_gone(const TaskPtr& task);
  // The steps of a kHold, in their order.
  void survey(const TaskPtr& task, bool detects);
  void hold(const TaskPtr& task);
  // Saves or restores once no other job has the directory. A restore also waits for deleted Pods.
  // `checks`: how often it has waited.
  void start_in_turn(const TaskPtr& task, const std::string& directory, int checks = 0);
  void release(const TaskPtr& task, std::optional<HookRunner::Failure> failure);
  void take_snapshot(const TaskPtr& task);
  // The steps of a kSave, in their order.
  void save(const TaskPtr& task);
  void copy_sqlite(const TaskPtr& task);
  void save_files(const TaskPtr& task);
  void end_save(const TaskPtr& task, const Status& status);
  void restore(const TaskPtr& task);
  void commit(const TaskPtr& task);
  void end_restore(const TaskPtr& task, Status status, backups::Reply reply = {});
  void update_standby(const TaskPtr& task, backups::Reply reply);
  Result<std::string> directory_of(const backups::Job& job) const;
  // Returns the uids of the Pods on this node's disk that have the directory as a volume.
  std::vector<std::string> viewers_of(const std::string& directory) const;
  bool has_deleted_viewer(const std::string& directory) const;
  Status check_unused(const Task& task) const;
  // `done` is called once, also if the client has gone.
  void run_restic(const TaskPtr& task, const std::string& directory, std::vector<std::string> words,
                  std::function<void(const Status&)> done);
  void on_worker(std::function<Status()> job, std::function<void(const Status&)> done);
  void end(const TaskPtr& task, Status status, const backups::Reply& reply = {});

  bus::Ports ports_;
  Edges edges_;
  std::string state_dir_;
  HookRunner hooks_;
  BackupSnapshot snapshot_;  // of the claims that `hooks_` holds
  ForeignFiles files_{ports_, [](const std::string&, bool) {}};
  std::set<TaskPtr> tasks_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
