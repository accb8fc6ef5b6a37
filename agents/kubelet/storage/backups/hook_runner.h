// Runs the commands that Pods request before and after a backup of their claims, for one set of
// claims at a time. Loop thread only.
//
// Invariant: the command after a backup is on disk before the one before it starts. It runs also
// after a restart of the kubelet or of the container, as long as the Pod exists.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/storage/backups/database_commands.h"
#include "agents/kubelet/storage/backups/file_survey.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/backups/hooks.h"
#include "services/common/kinds/backups/job.h"

namespace kubus::kubelet {

// The Pods of the node.
struct NodePods {
  std::function<bool()> has_listed;  // whether the other two are right
  std::function<std::vector<Object>()> all;
  // Returns the id of a Pod's container; "" unless it runs.
  std::function<std::string(const std::string& uid, const std::string& container)> running;

  // Returns the Pods that use one of the claims, and haven't finished.
  std::vector<Object> users_of(const std::string& ns, const std::vector<std::string>& claims) const;
  // Returns the ids of the running containers of the claim's users.
  std::vector<std::string> containers_with(const std::string& ns, const std::string& claim) const;
};

// What the node has found out about a claim before its backup.
struct SurveyedClaim {
  std::string directory;  // "": unknown
  bool has_snapshot = false;
  bool detects = false;                      // see ClaimHooks
  std::set<backups::Database> servers = {};  // the detected ones
};
using SurveyedClaims = std::map<std::string, SurveyedClaim>;  // by name

// Returns how many bytes a copy may take in a directory, within the node's limits.
using SpareBytes = std::function<int64_t(const std::string& directory)>;

class HookRunner {
 public:
  struct Failure {
    std::string reason, output = {};  // see backups::Reply
  };
  using Done = std::function<void(const std::optional<Failure>&)>;

  // `runtime` and `pods` outlive it. The commands that are yet to run are in `state_dir`.
  HookRunner(bus::Ports ports, Runtime& runtime, const NodePods& pods, SpareBytes spare_bytes,
             const std::string& state_dir);

  // Whether begin() may be called.
  bool idle() const { return !busy_; }
  // Runs the commands before a backup, up to the first that fails. Once it has called back,
  // finish() must follow, also after a failure. Both may call back at once. The Pods with commands
  // get equal shares of the job's limit. The commands for a detected database never fail a backup.
  void begin(const backups::Job& job, SurveyedClaims surveyed, Done done);
  // Runs the commands after it. Also fails if a container with commands has started meanwhile.
  // `failure` is that of begin(), to which later ones are added.
  void finish(std::optional<Failure> failure, Done done);
  // nullopt: the claim isn't between begin() and finish().
  std::optional<ClaimHooks> hooks_of_claim(const std::string& ns, const std::string& claim) const;
  // Records what a claim has. kInvalid: a Pod's database is in none of its claims.
  Status note_databases(const std::string& claim, const FoundDatabases& found);

 private:
  struct Held {
    Object pod;
    backups::Hooks hooks;
    std::string container_id = {};       // "": its turn hasn't come, or it has no commands
    bool shortened = false;              // its timeout, by the job's limit
    std::string copy_name = {};          // of a database server's copy
    std::set<std::string> lacking = {};  // the claims that don't have its database
    std::string detected_in = {};        // a claim; "": the Pod requests these hooks
    bool has_copied = false;             // of a detected database
  };
  struct Owed {
    std::string uid, pod, container;
    std::vector<std::string> command;
    int64_t timeout_seconds = 0;
    int errors = 0;            // of the runtime
    bool is_optional = false;  // it is for a detected database
  };

  void hold_detected(const Object& pod, const backups::Hooks& own);
  bool needs_commands(const Held& held) const;
  CopyPlaces places_of(const Held& held) const;
  void run_before(size_t index, Done done);
  // Records the command after the backup, and checks that the one before it can run.
  std::optional<Failure> prepare(Held& held);
  void on_before_ended(size_t index, std::optional<Failure> failure, Done done);
  std::optional<Failure> disturbance() const;
  // Runs the first `left` owed commands, the last one first.
  void run_after(size_t left, std::optional<Failure> failure, Done done);
  void drop_owed(size_t index);
  void retry_later();
  void load();
  Status save() const;

  bus::Ports ports_;
  Runtime& runtime_;
  const NodePods& pods_;
  SpareBytes spare_bytes_;
  std::string state_dir_, file_;
  bool busy_ = false, holds_ = false;
  std::string ns_;
  std::vector<std::string> claims_;
  SurveyedClaims surveyed_;
  std::map<std::string, std::string> detection_failures_;  // by claim
  std::vector<Held> held_;
  std::vector<Owed> owed_;
  size_t owed_before_ = 0;  // how many of them are left from earlier backups
  std::unique_ptr<bus::Timer> retry_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
