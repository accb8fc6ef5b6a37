// The input of planning and status: the desired Pod, its state in the runtime, and what this
// kubelet remembers of its own attempts. Times are unix nanoseconds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"

namespace kubus::kubelet {

// Labels that identify sandboxes and containers; other tools know the first four.
constexpr const char* kPodName = "io.kubernetes.pod.name";
constexpr const char* kPodNamespace = "io.kubernetes.pod.namespace";
constexpr const char* kPodUid = "io.kubernetes.pod.uid";
constexpr const char* kContainerName = "io.kubernetes.container.name";
constexpr const char* kCluster = "io.kubus.cluster";
constexpr const char* kNode = "io.kubus.node";
// Annotations. Streak: the number of short runs in a row before this one.
constexpr const char* kStreak = "io.kubus.streak";
constexpr const char* kGrace = "io.kubus.grace";
constexpr const char* kImage = "io.kubus.image";  // as written in the Pod
constexpr const char* kDevices = "io.kubus.devices";
constexpr const char* kStopSignal = "io.kubus.stop-signal";  // "" : that of the image
constexpr const char* kResources = "io.kubus.resources";     // the container's, as JSON
// Set on init containers. A Pod that an earlier release started may be past such a run already.
constexpr const char* kFailsOnOom = "io.kubus.fails-on-oom";
constexpr const char* kRound = "io.kubus.round";  // see round_of(); absent: 0

// Restarts a container after some exit codes, whatever the policy.
struct RestartRule {
  bool in = true;  // false: after all exit codes but these
  std::vector<int> exit_codes;
  bool all = false;  // restarts all containers of the Pod, beginning with the init containers
};

struct DesiredContainer {
  std::string name, image, pull_policy;
  bool init = false;
  bool sidecar = false;                        // an init container with restartPolicy Always
  bool post_start = false;                     // has a postStart hook
  std::string restart_policy = {};             // "" : the Pod's
  std::string resources = {};                  // granted by the node, as JSON; "" : none
  std::vector<std::string> restarts_for = {};  // resources whose change requires a restart
  std::vector<RestartRule> restart_rules = {};
  bool stopped = false;            // on request
  std::string restarted_run = {};  // the id of the run that is restarted on request
};

struct DesiredPod {
  std::string ns, name, uid;
  std::string restart_policy = "Always";
  std::vector<DesiredContainer> containers;  // init containers first
  std::vector<DesiredContainer> ephemeral;   // for debugging: each runs once and affects no phase
  bool restarts_all = false;                 // a container has a rule with `all`
  bool keeps_completed = false;              // see stays_completed()
  bool terminating = false;
  bool finished = false;  // its phase is final
  int64_t grace_seconds = 30;
  int64_t started_at = 0;        // status.startTime
  int64_t deadline_seconds = 0;  // spec.activeDeadlineSeconds; 0: none
  bool only_describes = false;   // its images are pulled and described, and nothing runs
  std::optional<int64_t> stop_seconds = {};  // the grace period of stops on request
};

// Both newest first.
struct ObservedPod {
  std::vector<SandboxStatus> sandboxes;
  std::vector<ContainerStatus> containers;

  const SandboxStatus* sandbox() const { return sandboxes.empty() ? nullptr : &sandboxes[0]; }
  // Returns the newest run of that container; null: it never ran.
  const ContainerStatus* latest(std::string_view name) const;
  // Returns the run before that.
  const ContainerStatus* previous(std::string_view name) const;
  // Returns a run of that container that may still have processes; null: none.
  const ContainerStatus* alive(std::string_view name) const;
  // Returns the run with this id in the runtime; null: there is none.
  const ContainerStatus* run(std::string_view id) const;
  void sort();
  // Ends the streak of runs that ended with their sandbox, as by `kubus down`. Call after sort().
  void excuse_ends_of_sandboxes();
  // Sets the exit code 137 for runs with kFailsOnOom that ended with 0 although one of their
  // processes was killed for memory: their work is incomplete.
  void fail_runs_out_of_memory();
};

// One run of a container, as seen by hooks and probes.
struct RunMemory {
  std::string id;         // of the container in the runtime
  bool hook_done = true;  // its postStart hook has succeeded, or it has none
  bool started = false, ready = false;
  std::string kill_reason;            // not "": the reason why it must be stopped
  bool again = false;                 // it is stopped to run again, whatever the policy
  std::optional<int64_t> kill_grace;  // instead of the Pod's
};

// Failures in a row to stop or remove one container or sandbox, and the time of the next attempt.
struct Backoff {
  std::string id;  // in the runtime
  int failures = 0;
  int64_t retry_at = 0;
};

// The last change of a run's resources.
struct Resized {
  std::string id;                      // of the container in the runtime
  std::optional<std::string> applied;  // as JSON
  std::string error;
  int failures = 0;
  int64_t retry_at = 0;
};

struct ContainerMemory {
  bool busy = false;            // an operation on it is in progress
  std::string image_id;         // set once the image is present; cleared by a start
  bool resolved = false;        // everything it refers to is available; cleared by a start
  std::string reason, message;  // why it can't start now
  int failures = 0;
  int64_t retry_at = 0;
  std::optional<int64_t> stopping;  // the whole grace period of a stop in progress
  uint64_t stops = 0;               // so far
  Backoff cleanup;                  // of its runs
  Resized resized;
  RunMemory run;
  std::string stopped_run;        // the latest run that a request or a shutdown has ended
  std::string back_off_recorded;  // the run for which a BackOff Event was sent

  // Null: nothing is known about that run.
  const RunMemory* of_run(std::string_view id) const { return run.id == id ? &run : nullptr; }
};

// The node ends a Pod that uses more than it may, or than the node can spare.
struct Eviction {
  std::string message;    // of the Pod's status and of the Event
  int64_t grace = 1;      // seconds for its containers; the Pod's own grace period if that is less
  bool for_node = false;  // the node is short of something: the Pod gets the condition
                          // DisruptionTarget
  const char* reason = "Evicted";
};

// Why the node doesn't grant the Pod's new resources: "Infeasible" if they are more than it has,
// else "Deferred".
struct ResizePending {
  std::string reason, message;
  friend bool operator==(const ResizePending&, const ResizePending&) = default;
};

struct PodMemory {
  bool sandbox_busy = false;
  std::optional<ResizePending> resize_pending;
  std::optional<Eviction> eviction;
  int64_t ending_since = 0;  // 0: it isn't being ended
  bool paused = false;       // the node is stopping: containers end, and run again afterwards
  bool discard = false;      // once it has finished, nothing of it is kept: the disk is full
  std::string sandbox_error;
  int sandbox_failures = 0;
  int64_t sandbox_retry_at = 0;
  Backoff cleanup;                // of sandboxes
  std::set<std::string> stopped;  // sandboxes that were stopped, and their network released
  std::map<std::string, ContainerMemory, std::less<>> containers;

  const ContainerMemory& of(std::string_view name) const;
};

// The delay before an operation is repeated that has failed so often in a row.
int64_t retry_after(int failures);
// Returns the annotation of a run; "" : it has none.
std::string noted(const ContainerStatus& c, const char* annotation);
bool runs(const ContainerStatus& c);
// Running, or in a state that the runtime can't determine: it must be stopped before another run of
// the same container starts, and before its Pod counts as finished.
bool may_run(const ContainerStatus& c);
bool ended(const ContainerStatus& c);
// Whether the rules or the policy require another run after this one.
bool wants_restart(const DesiredPod& pod, const DesiredContainer& container,
                   const ContainerStatus& last);
// Whether the run ends because somebody stops or restarts its container.
inline bool ends_on_request(const DesiredContainer& container, const ContainerStatus& run) {
  return container.stopped || (!run.id.empty() && run.id == container.restarted_run);
}
// Whether wants_restart(), or it was stopped to run again, or its image has changed.
bool runs_again(const DesiredPod& pod, const DesiredContainer& container,
                const ContainerStatus& last, const PodMemory& memory);
// Whether the container's last run succeeded by itself in the present sandbox, and the Pod's
// annotation keeps it from running again there. The Pod doesn't finish.
bool stays_completed(const DesiredPod& pod, const DesiredContainer& container,
                     const ObservedPod& observed, const PodMemory& memory);
// Whether a rule restarts all containers after this run.
bool restarts_all(const DesiredContainer& container, const ContainerStatus& run);
// Returns how often rules have restarted all containers, including a restart that is due. New runs
// are annotated with it, so the runtime's state alone tells how far a restart has come.
int round_of(const DesiredPod& pod, const ObservedPod& observed);
// Whether the run began before that round: it is stopped, and the container runs again.
bool is_outdated(const ContainerStatus& run, int round);
// The number of short runs in a row, with this one.
int streak_after(const ContainerStatus& last);
// The earliest time for the next run after this one.
int64_t restart_due(const ContainerStatus& last);
// Whether all regular containers, or an init container that failed, have ended for good; only
// sidecars may still run.
bool all_done(const DesiredPod& pod, const ObservedPod& observed, const PodMemory& memory);
// Whether the run uses another image than the Pod names now.
bool image_changed(const DesiredContainer& container, const ContainerStatus& run);
// Whether the Pod has exceeded its activeDeadlineSeconds.
bool overdue(const DesiredPod& pod, int64_t now);
// Whether the Pod must end before its containers do by themselves.
bool must_end(const DesiredPod& pod, const PodMemory& memory, int64_t now);

}  // namespace kubus::kubelet
