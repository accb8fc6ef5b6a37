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
};

class HookRunner {
 public:
  struct Failure {
    std::string reason, output = {};  // see backups::Reply
  };
  using Done = std::function<void(const std::optional<Failure>&)>;

  // `runtime` and `pods` outlive it. `file`: for the commands that are yet to run.
  HookRunner(bus::Ports ports, Runtime& runtime, const NodePods& pods, std::string file);

  // Whether begin() may be called.
  bool idle() const { return !busy_; }
  // Runs the commands before a backup, up to the first that fails. Once it has called back,
  // finish() must follow, also after a failure. Both may call back at once. The Pods with commands
  // get equal shares of the job's limit.
  void begin(const backups::Job& job, Done done);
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
  };
  struct Owed {
    std::string uid, pod, container;
    std::vector<std::string> command;
    int64_t timeout_seconds = 0;
    int errors = 0;  // of the runtime
  };

  void run_before(size_t index, Done done);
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
  std::string file_;
  bool busy_ = false, holds_ = false;
  std::string ns_;
  std::vector<std::string> claims_;
  std::vector<Held> held_;
  std::vector<Owed> owed_;
  size_t owed_before_ = 0;  // how many of them are left from earlier backups
  std::unique_ptr<bus::Timer> retry_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
