#include "services/history/diagnosis/pod_state.h"

#include <algorithm>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/phrases.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::diagnosis {
namespace {

using core::v1::ContainerState;
using core::v1::ContainerStatus;
using core::v1::PodSpec;
using core::v1::PodStatus;

constexpr int64_t kVolumeSeconds = 5;     // to provision and bind a claim
constexpr int64_t kObstacleSeconds = 15;  // for a node's retries of a sandbox or mount
constexpr int64_t kReadySeconds = 30;     // the least time for a container to become ready
constexpr int64_t kStartSeconds = 300;    // for a start that reports no obstacle
constexpr int64_t kStableSeconds = 600;   // a run that long ends a loop of restarts
constexpr int64_t kRecentSeconds = 120;
// A loop of crashes shows within this time, and a program that has run this long had started.
constexpr int64_t kBriefSeconds = 10;
constexpr int64_t kInitSeconds = 15;  // a shorter run of an init container is never reported

// Returns how long the probes of a container may take to pass; 0 if it has none.
int64_t seconds_to_be_ready(const core::v1::Container& spec) {
  int64_t out = 0;
  for (const core::v1::Probe* p : {spec.startup_probe(), spec.readiness_probe()}) {
    if (!p) continue;
    int64_t tries = int64_t{p->period_seconds().value_or(10)} * p->failure_threshold().value_or(3);
    out += p->initial_delay_seconds().value_or(0) + std::max(tries, kReadySeconds);
  }
  return out;
}

// Decides about one Pod.
class PodReader {
 public:
  PodReader(const Object& pod, Moment& moment)
      : pod_(pod),
        spec_(pod.as<core::v1::Pod>()->spec()),
        status_(pod.as<core::v1::Pod>()->status()),
        moment_(moment),
        began_(get(status_, &PodStatus::start_time).value_or(creation_of(pod))),
        unready_(condition_in(status_, "Ready", "False")) {
    out_.pod = pod;
  }

  PodState read() && {
    std::string_view phase = text_of(get(status_, &PodStatus::phase));
    if (auto deadline = pod_.meta().deletion_timestamp()) {
      // An eviction from a lost node can't end, and continues the Pod's problem without a gap.
      if (on_lost_node() && Elements(pod_.meta().finalizers()).empty()) {
        report(Reason::kDeletionStuck, unready_since(), kOnLostNode);
      } else if (moment_.lasted(*deadline, kDeletionSeconds)) {
        read_deletion(*deadline);
      }
    } else if (pod_.annotation(containers::kAttended) == "true") {
      out_.live = phase != "Failed" && phase != "Succeeded";
    } else if (phase == "Failed") {
      read_failure();
    } else if (phase != "Succeeded") {
      out_.live = true;
      read_live();
      const auto* ready = condition_in(status_, "Ready", "True");
      out_.working = !out_.reason && ready != nullptr;
      out_.is_ready_again =
          ready && out_.ends > 0 &&
          moment_.reached(ready->last_transition_time().value_or(began_) + kBriefSeconds);
    }
    return std::move(out_);
  }

 private:
  // Keeps the reason that comes first. Returns whether that is this one.
  bool report(Reason reason, int64_t since, std::string message,
              const ContainerStatus* container = nullptr) {
    if (out_.reason && *out_.reason <= reason) return false;
    out_.reason = reason;
    out_.since = since;
    out_.ends = 0;
    out_.message = std::move(message);
    out_.container = string_of(get(container, &ContainerStatus::name));
    return true;
  }

  std::vector<const ContainerStatus*> containers() const {
    std::vector<const ContainerStatus*> out;
    for (auto list : {&PodStatus::init_container_statuses, &PodStatus::container_statuses}) {
      for (const ContainerStatus* c : Elements(get(status_, list))) out.push_back(c);
    }
    return out;
  }

  int64_t unready_since() const {
    return unready_ ? unready_->last_transition_time().value_or(began_) : began_;
  }
  bool on_lost_node() const { return unready_ && text_of(unready_->reason()) == "NodeNotReady"; }

  static std::string end_text(const core::v1::ContainerStateTerminated& end) {
    std::string out = fmt::format("{}{}", phrase::kExitCode, end.exit_code().value_or(0));
    std::string_view reason = text_of(end.reason()), message = text_of(end.message());
    if (!reason.empty() && reason != "Error") out += fmt::format(", {}", reason);
    return message.empty() ? out : fmt::format("{}: {}", out, message);
  }

  void read_deletion(int64_t deadline) {
    auto finalizers = strings_of(pod_.meta().finalizers());
    report(Reason::kDeletionStuck, deadline,
           finalizers.empty()
               ? "its node hasn't confirmed the end"
               : fmt::format("it waits for the finalizer {}", fmt::join(finalizers, ", ")));
  }

  void read_failure() {
    std::string message = string_of(status_->message());
    if (status_->reason() && !message.empty())
      message = fmt::format("{}: {}", text_of(status_->reason()), message);
    const ContainerStatus* failed = nullptr;
    int64_t since = unready_since();
    for (const ContainerStatus* c : containers()) {
      const auto* end = get(c->state(), &ContainerState::terminated);
      if (failed || !end || end->exit_code().value_or(0) == 0) continue;
      failed = c;
      since = end->finished_at().value_or(since);
      if (message.empty()) message = end_text(*end);
    }
    report(Reason::kPodFailed, since, std::move(message), failed);
    out_.failed_recently = !moment_.reached(since + kRecentSeconds);
  }

  void read_live() {
    // What its containers last reported is out of date.
    if (on_lost_node()) {
      report(Reason::kNodeLost, unready_since(), kOnLostNode);
      return;
    }
    if (text_of(get(spec_, &PodSpec::node_name)).empty()) return read_unbound();
    read_init();
    bool all_run = true;
    for (const ContainerStatus* c : containers()) {
      read_restarts(*c);
      if (const auto* waiting = get(c->state(), &ContainerState::waiting)) {
        all_run = false;
        read_waiting(*c, *waiting);
      } else if (get(c->state(), &ContainerState::running) && !c->ready().value_or(false)) {
        all_run = false;
        if (const auto* spec = spec_of(*c)) read_probes(*c, *spec);
      }
    }
    if (out_.reason || !all_run || condition_in(status_, "Ready", "True")) return;
    // A node that doesn't report, or a readiness gate.
    if (containers().empty() || condition_in(status_, "ContainersReady", "True")) {
      if (moment_.lasted(unready_since(), kStartSeconds))
        report(Reason::kCannotStart, unready_since(),
               unready_ ? string_of(unready_->message()) : kNotStarted);
    }
  }

  // Finds the init container that the other containers wait for.
  void read_init() {
    for (const ContainerStatus* c : Elements(get(status_, &PodStatus::init_container_statuses))) {
      const auto* end = get(c->state(), &ContainerState::terminated);
      const auto* running = get(c->state(), &ContainerState::running);
      bool sidecar = restarts_always(*c);
      int64_t started = running ? running->started_at().value_or(began_) : 0;
      if (sidecar ? c->started().value_or(false) : end && end->exit_code().value_or(0) == 0) {
        last_init_ = std::max(last_init_, end ? end->finished_at().value_or(0) : started);
        continue;
      }
      awaited_ = c;
      if (running && !sidecar && moment_.reached(started + kInitSeconds) &&
          moment_.lasted(started, kStartSeconds))
        report(Reason::kInitWaiting, started,
               fmt::format("the init container {} hasn't ended", text_of(c->name())), c);
      return;
    }
  }

  void read_unbound() {
    if (!Elements(get(spec_, &PodSpec::scheduling_gates)).empty()) return;
    const auto* refused = condition_in(status_, "PodScheduled", "False");
    if (refused && text_of(refused->reason()) == "SchedulerError") {
      // It fits on a node, but its binding was rejected.
      int64_t first = refused->last_transition_time().value_or(began_);
      if (moment_.lasted(first, kOrderSeconds))
        report(Reason::kCannotStart, first, string_of(refused->message()));
      return;
    }
    if (!refused || text_of(refused->reason()) != "Unschedulable") {
      if (moment_.lasted(began_, kStartSeconds))
        report(Reason::kUnschedulable, began_,
               fmt::format("the scheduler {}{}", text_of(get(spec_, &PodSpec::scheduler_name)),
                           kNotPlaced));
      return;
    }
    int64_t since = refused->last_transition_time().value_or(began_);
    bool preempts = !text_of(status_->nominated_node_name()).empty();
    int64_t seconds = preempts                           ? kStartSeconds
                      : storage::claims_of(pod_).empty() ? kOrderSeconds
                                                         : kVolumeSeconds;
    if (moment_.lasted(since, seconds))
      report(Reason::kUnschedulable, since, string_of(refused->message()));
  }

  void read_waiting(const ContainerStatus& c, const core::v1::ContainerStateWaiting& waiting) {
    std::string_view reason = text_of(waiting.reason());
    std::string message = string_of(waiting.message());
    if (reason == "CrashLoopBackOff" || reason == "RestartingAllContainers" ||
        reason == containers::kStoppedReason)
      return;
    int64_t since = unready_since();
    auto after = [&](int64_t seconds, Reason found) {
      if (moment_.lasted(since, seconds)) report(found, since, std::move(message), &c);
    };
    if (reason.find("Image") != reason.npos) return after(0, Reason::kImageUnavailable);
    if (has_phrase(message, phrase::kConfigMapNamed) || has_phrase(message, phrase::kSecretNamed))
      return after(kOrderSeconds, Reason::kConfigMissing);
    if (reason != "ContainerCreating" && reason != "PodInitializing")
      return after(kOrderSeconds, Reason::kCannotStart);
    if (!is_starting(waiting)) return after(kObstacleSeconds, Reason::kCannotStart);
    if (awaited_ && awaited_ != &c) return;
    since = std::max(since, last_init_);
    if (const auto* initialized = condition_in(status_, "Initialized", "True"))
      since = std::max(since, initialized->last_transition_time().value_or(0));
    if (message.empty()) message = kBeingCreated;
    after(kStartSeconds, Reason::kCannotStart);
  }

  static bool is_starting(const core::v1::ContainerStateWaiting& waiting) {
    std::string_view reason = text_of(waiting.reason()), message = text_of(waiting.message());
    return (reason == "ContainerCreating" || reason == "PodInitializing") &&
           (message.empty() || has_phrase(message, phrase::kPostStart));
  }

  // A loop of restarts lasts until a run is clearly longer than the one before, so the result is
  // the same at each point of the loop.
  void read_restarts(const ContainerStatus& c) {
    const auto* running = get(c.state(), &ContainerState::running);
    const auto* current = get(c.state(), &ContainerState::terminated);
    const auto* end = current ? current : get(c.last_state(), &ContainerState::terminated);
    if (!end || (current && current->exit_code().value_or(0) == 0 && !restarts_always(c))) return;
    if (text_of(end->reason()) == containers::kStoppedReason) return;
    int64_t ended = end->finished_at().value_or(began_);
    int64_t ran = std::max<int64_t>(0, ended - end->started_at().value_or(ended));
    bool memory = text_of(end->reason()) == "OOMKilled";
    const auto* waiting = get(c.state(), &ContainerState::waiting);
    std::string_view waits = waiting ? text_of(waiting->reason()) : "";
    // On a busy machine, the next run takes long to start.
    bool starts = waiting && is_starting(*waiting) && !moment_.reached(ended + kStableSeconds);
    int64_t ends = int64_t{c.restart_count().value_or(0)} + (running || starts ? 0 : 1);
    bool loops = ends >= 2 && ran < kStableSeconds;
    if (waits != "CrashLoopBackOff") {
      // Another obstacle, or the restart of the machine.
      const auto* sandbox = condition_in(status_, "PodReadyToStartContainers", "True");
      bool new_sandbox =
          sandbox ? sandbox->last_transition_time().value_or(0) >= ended
                  : condition_in(status_, "PodReadyToStartContainers", "False") != nullptr;
      if ((!waits.empty() && !starts) || new_sandbox || text_of(end->reason()) == "Unknown") return;
      if (!memory && !loops && moment_.patient) return note_crash(c, *end, ran);
    }
    int64_t proof = std::min(2 * ran + 10, kStableSeconds);
    if (const auto* spec = spec_of(c); spec && !c.ready().value_or(false))
      proof = std::max(proof, seconds_to_be_ready(*spec));
    if (running && moment_.reached(running->started_at().value_or(ended) + proof)) return;
    int64_t since = loops ? ended - ran : ended;
    if (unready_) since = std::min(since, unready_since());
    Reason reason = reason_of_end(c, *end);
    if (report(reason, since, end_text(*end), &c) && reason != Reason::kCannotStart)
      out_.ends = static_cast<int>(std::clamp<int64_t>(ends, 1, INT32_MAX));
  }

  // A program that ends with 0, as a worker does after some hours, hasn't crashed.
  void note_crash(const ContainerStatus& c, const core::v1::ContainerStateTerminated& end,
                  int64_t ran) {
    const int64_t ended = end.finished_at().value_or(began_);
    if (end.exit_code().value_or(0) == 0 || ran < kBriefSeconds || !restarts_always(c)) return;
    if (c.ready().value_or(false) && moment_.reached(ended + kRestartSeconds)) return;
    if (moment_.reached(ended + kBriefSeconds)) out_.crashed_at = std::max(out_.crashed_at, ended);
  }

  Reason reason_of_end(const ContainerStatus& c,
                       const core::v1::ContainerStateTerminated& end) const {
    std::string_view reason = text_of(end.reason());
    if (reason == "StartError" || reason == "ContainerCannotRun") return Reason::kCannotStart;
    if (reason == "OOMKilled") return Reason::kOutOfMemory;
    // Runtimes miss some kills for memory. Without a probe, nothing else sends SIGKILL.
    const core::v1::Container* spec = spec_of(c);
    if (end.exit_code() != 137 || !spec || spec->liveness_probe() || spec->startup_probe())
      return Reason::kCrashing;
    for (const auto* limit :
         Elements(get(spec->resources(), &core::v1::ResourceRequirements::limits))) {
      if (text_of(limit->key()) == "memory") return Reason::kOutOfMemory;
    }
    return Reason::kCrashing;
  }

  const core::v1::Container* spec_of(const ContainerStatus& c) const {
    for (auto list : {&PodSpec::init_containers, &PodSpec::containers}) {
      for (const auto* spec : Elements(get(spec_, list))) {
        if (text_of(spec->name()) == text_of(c.name())) return spec;
      }
    }
    return nullptr;
  }

  bool restarts_always(const ContainerStatus& c) const {
    for (const auto* init : Elements(get(spec_, &PodSpec::init_containers))) {
      if (text_of(init->name()) == text_of(c.name()))
        return text_of(init->restart_policy()) == "Always";
    }
    std::string_view policy = text_of(get(spec_, &PodSpec::restart_policy));
    return policy.empty() || policy == "Always";
  }

  void read_probes(const ContainerStatus& c, const core::v1::Container& spec) {
    if (!spec.readiness_probe() && !spec.startup_probe()) return;
    int64_t started = c.state()->running()->started_at().value_or(began_);
    // It was ready in this run, so the probe's threshold has been reached.
    bool was_ready = unready_since() > started + 1;
    if (!was_ready && !moment_.lasted(started, seconds_to_be_ready(spec))) return;
    bool starts = spec.startup_probe() && !c.started().value_or(false);
    report(Reason::kProbeFailing, unready_since(), starts ? kStartupFails : kReadinessFails, &c);
  }

  const Object& pod_;
  const PodSpec* spec_;
  const PodStatus* status_;
  Moment& moment_;
  int64_t began_;
  const core::v1::PodCondition* unready_;
  const ContainerStatus* awaited_ = nullptr;
  int64_t last_init_ = 0;  // when the init containers before `awaited_` were done
  PodState out_;
};

PodGroup::States::key_type place_of(const PodState& state) {
  return {creation_of(state.pod), std::string(state.pod.name())};
}

}  // namespace

bool Moment::reached(int64_t time) {
  if (now >= time) return true;
  next = std::min(next.value_or(time), time);
  return false;
}

bool PodState::counts_like(const PodState& other) const {
  return live == other.live && working == other.working && reason == other.reason &&
         failed_recently == other.failed_recently && is_ready_again == other.is_ready_again &&
         crashed_at == other.crashed_at;
}

PodState state_of(const Object& pod, Moment& moment) {
  return PodReader(pod, moment).read();
}

void PodGroup::add(const PodState& state) {
  ++size;
  live += state.live;
  failed_recently += state.failed_recently;
  ready_again += state.is_ready_again;
  if (state.crashed_at != 0) crashed.emplace(place_of(state), state);
  last_creation = std::max(last_creation, creation_of(state.pod));
  if (state.working) working.emplace(place_of(state), state);
  if (state.reason) troubled[*state.reason].emplace(place_of(state), state);
}

void PodGroup::remove(const PodState& state) {
  --size;
  live -= state.live;
  failed_recently -= state.failed_recently;
  ready_again -= state.is_ready_again;
  if (state.crashed_at != 0) crashed.erase(place_of(state));
  if (state.working) working.erase(place_of(state));
  if (!state.reason) return;
  States& states = troubled[*state.reason];
  states.erase(place_of(state));
  if (states.empty()) troubled.erase(*state.reason);
}

}  // namespace kubus::diagnosis
