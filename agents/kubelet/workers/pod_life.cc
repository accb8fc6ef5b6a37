// The hooks and probes of PodWorkers.
#include <algorithm>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/units.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kubelet {
namespace {

constexpr std::chrono::hours kMaxPostStart{1};
constexpr int64_t kFirstCleanupRetry = kSecond, kMaxCleanupRetry = 30 * kSecond;
constexpr int64_t kMinAfterHook = 2;  // seconds between the end of preStop and the kill

template <class List>
const core::v1::ContainerStatus* status_in(const List* list, std::string_view name) {
  if (!list) return nullptr;
  for (const core::v1::ContainerStatus* s : *list) {
    if (s->name() && s->name()->string_view() == name) return s;
  }
  return nullptr;
}

// Returns what the Pod's status reports about this run.
Health::Before before_of(const Object& pod, const ContainerStatus& run) {
  const auto* status = pod.as<core::v1::Pod>()->status();
  if (!status) return {};
  const auto* known = status_in(status->container_statuses(), run.name);
  if (!known) known = status_in(status->init_container_statuses(), run.name);
  if (!known || !known->container_id()) return {};
  std::string_view id = known->container_id()->string_view();
  size_t scheme = id.find("://");
  if (scheme == std::string_view::npos || id.substr(scheme + 3) != run.id) return {};
  return {known->started().value_or(false), known->ready().value_or(false)};
}

bool awaits_hook(const Object& pod, const ContainerStatus& run) {
  const auto* status = pod.as<core::v1::Pod>()->status();
  const auto* known = status ? status_in(status->container_statuses(), run.name) : nullptr;
  if (status && !known) known = status_in(status->init_container_statuses(), run.name);
  const auto* waiting = known && known->state() ? known->state()->waiting() : nullptr;
  return waiting && has_phrase(text_of(waiting->message()), phrase::kPostStart);
}

std::string why_killed(const std::string& container, ProbeKind probe) {
  std::string kind = probe == ProbeKind::kStartup ? "startup" : "liveness";
  return "Container " + container + " failed " + kind + " probe, will be restarted";
}

}  // namespace

// ---- probes ----

void PodWorkers::update_runs(const std::string& uid, Worker& worker, const DesiredPod& desired,
                             const ObservedPod& observed) {
  for (const DesiredContainer& c : desired.containers) {
    const ContainerStatus* last = observed.latest(c.name);
    if (last && runs(*last)) {
      update_run(uid, worker, desired, *last);
      restart_to_resize(worker, c, *last);
    } else {
      prober_.forget({uid, c.name});
    }
  }
}

void PodWorkers::update_run(const std::string& uid, Worker& worker, const DesiredPod& desired,
                            const ContainerStatus& run) {
  RunMemory& memory = worker.memory.containers[run.name].run;
  if (memory.id != run.id) {
    memory = {.id = run.id};
    // The hook's command has ended with the former kubelet. Hooks may run more than once.
    if (!worker.looked_at && awaits_hook(*worker.pod, run)) post_start(uid, run.name, run.id);
  }
  if (!memory.hook_done) return;
  Prober::Key key{uid, run.name};
  const Health* health = prober_.health(key, run.id);
  const auto* container = health ? nullptr : container_of(*worker.pod, run.name);
  if (container) {
    prober_.watch(key, {{run.id, facts_of(uid).pod_ip}, run.started_at}, probes_of(*container),
                  before_of(*worker.pod, run));
    health = prober_.health(key, run.id);
  }
  if (!health) return;
  if (desired.terminating || worker.memory.ending_since > 0) prober_.set_ending(key);
  memory.started = health->started();
  memory.ready = health->ready();
  if (!health->kill() || !memory.kill_reason.empty()) return;
  memory.kill_reason = why_killed(run.name, health->kill()->probe);
  memory.kill_grace = health->kill()->grace;
}

// ---- postStart ----

void PodWorkers::post_start(const std::string& uid, const std::string& container,
                            const std::string& id) {
  Worker* worker = find(uid);
  record(uid, container, false, "Started", "Started container " + container);
  const auto* c = worker && worker->pod ? container_of(*worker->pod, container) : nullptr;
  if (!c) return;
  auto hook = hooks_of(*c).post_start;
  if (!hook) return;
  worker->memory.containers[container].run = {.id = id, .hook_done = false};
  checker_.run(
      *hook, {id, facts_of(uid).pod_ip}, kMaxPostStart,
      [this, uid, container, id](const Verdict& v) { on_post_start(uid, container, id, v); });
}

void PodWorkers::on_post_start(const std::string& uid, const std::string& container,
                               const std::string& id, const Verdict& verdict) {
  Worker* worker = find(uid);
  if (!worker || worker->memory.containers[container].run.id != id) return;
  RunMemory& run = worker->memory.containers[container].run;
  if (verdict.good) {
    run.hook_done = true;
  } else {
    record(uid, container, true, "FailedPostStartHook",
           "PostStart hook failed: " + verdict.message);
    run.kill_reason = "Container " + container + " failed its postStart hook, will be killed";
  }
  mark(uid);
}

// ---- preStop ----

void PodWorkers::stop_container(const std::string& uid, const Action& action) {
  ContainerMemory& m = memory_of(uid, action.container);
  bool first = !m.stopping;
  m.busy = true;
  m.stopping = action.asked;
  ++m.stops;
  if (!first) return stop_now(uid, action);
  // When a failed stop is repeated, the Event and the hook aren't.
  if (m.cleanup.id == action.id) return stop_now(uid, action);
  const RunMemory* run = m.of_run(action.id);
  auto observed = runtime_view_.of(uid);
  const ContainerStatus* alive = observed->run(action.id);
  bool unknown = alive && alive->state == ContainerState::kUnknown;
  record(uid, action.container, false, "Killing",
         unknown ? "Container " + action.container +
                       " is in an unknown state and is stopped before it can start again"
         : run && !run->kill_reason.empty() ? run->kill_reason
                                            : "Stopping container " + action.container);
  unknown ? stop_now(uid, action) : stop_with_hook(uid, action);
}

void PodWorkers::stop_with_hook(const std::string& uid, const Action& action) {
  Worker& worker = workers_[uid];
  const auto* c = worker.pod ? container_of(*worker.pod, action.container) : nullptr;
  auto hook = c ? hooks_of(*c).pre_stop : std::nullopt;
  if (!hook || action.grace <= 0) return stop_now(uid, action);
  bus::Instant began = ports_.clock.now();
  uint64_t number = memory_of(uid, action.container).stops;
  auto done = [this, uid, action, began, number](const Verdict& v) {
    if (!v.good)
      record(uid, action.container, true, "FailedPreStopHook", "PreStop hook failed: " + v.message);
    Worker* w = find(uid);
    // A later stop with a shorter grace period has replaced this one.
    if (!w || w->memory.containers[action.container].stops != number) return;
    Action rest = action;
    int64_t spent = (ports_.clock.now() - began).count() / kSecond;
    rest.grace = std::max(action.grace - spent, std::min(action.grace, kMinAfterHook));
    stop_now(uid, rest);
  };
  checker_.run(*hook, {action.id, facts_of(uid).pod_ip}, std::chrono::seconds(action.grace), done);
}

void PodWorkers::stop_now(const std::string& uid, const Action& action) {
  uint64_t number = memory_of(uid, action.container).stops;
  auto observed = runtime_view_.of(uid);
  const ContainerStatus* run = observed->run(action.id);
  std::string signal = run ? noted(*run, kStopSignal) : "";
  runtime_.stop_container(action.id, signal, action.grace,
                          lifetime_.bind([this, uid, action, number](Status s) {
                            on_stopped(uid, action, number, s);
                          }));
}

void PodWorkers::on_stopped(const std::string& uid, const Action& action, uint64_t number,
                            const Status& status) {
  auto observed = runtime_view_.of(uid);
  const ContainerStatus* stopped = observed->run(action.id);
  std::string sandbox = stopped ? stopped->sandbox_id : "";
  auto refreshed = [this, uid, action, number, status] {
    Worker* w = find(uid);
    if (!w) return;
    ContainerMemory& m = w->memory.containers[action.container];
    if (m.stops != number) return;
    m.stopping.reset();
    Status result = status;
    auto now = runtime_view_.of(uid);
    const ContainerStatus* run = now->run(action.id);
    if (run && may_run(*run) && result)
      result =
          Error(Code::kInternal, "container " + run->name + " still runs after it was stopped");
    finish_cleanup(uid, action, result, &m.cleanup);
    settle(uid, action.container, {}, "");
  };
  runtime_view_.refresh_container(action.id, sandbox, lifetime_.bind(refreshed));
}

// Keeps the failures of a stop or a removal, to delay the next attempt.
void PodWorkers::finish_cleanup(const std::string& uid, const Action& action, const Status& status,
                                Backoff* backoff) {
  if (status || backoff->id != action.id) *backoff = {};
  if (status) return;
  backoff->id = action.id;
  int64_t delay = backoff_delay(kFirstCleanupRetry, kMaxCleanupRetry, backoff->failures++);
  backoff->retry_at = ports_.clock.wall_ns() + delay;
  ports_.log.warn("pod " + uid + ": " + status.error().message);
  if (backoff->failures == 1)
    record(uid, action.container, true, "FailedKillPod",
           "error killing pod: " + status.error().message);
}

}  // namespace kubus::kubelet
