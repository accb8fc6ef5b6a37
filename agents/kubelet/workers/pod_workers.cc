#include "agents/kubelet/workers/pod_workers.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "agents/kubelet/kept/keeper.h"
#include "agents/kubelet/network/policy_gate.h"
#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/disk_limits.h"
#include "agents/kubelet/pods/pod_cgroup.h"
#include "agents/kubelet/pods/user_namespace.h"
#include "agents/kubelet/volumes/deletion.h"
#include "agents/kubelet/volumes/volumes.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "services/common/host/node/containers/container_options.h"

namespace kubus::kubelet {
namespace {

constexpr int64_t kOrphanGrace = 30;
constexpr int64_t kForcedGrace = 1;  // after a deletion with grace period 0
constexpr size_t kMaxTerminationMessage = 4096;
constexpr size_t kMaxLogLines = 80, kMaxLogBytes = 2048;  // used instead

std::string read_termination_message(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::string out(kMaxTerminationMessage, '\0');
  in.read(out.data(), static_cast<std::streamsize>(out.size()));
  out.resize(static_cast<size_t>(std::max<std::streamsize>(in.gcount(), 0)));
  return out;
}

int64_t grace_in(const Labels& annotations) {
  auto found = annotations.find(kGrace);
  if (found == annotations.end()) return kOrphanGrace;
  return std::max<int64_t>(leading_integer<int64_t>(found->second, kOrphanGrace), 0);
}

// Clears the errors of containers that run.
void clear_errors(const ObservedPod& observed, PodMemory* memory) {
  for (auto& [name, m] : memory->containers) {
    const ContainerStatus* last = observed.latest(name);
    if (!last || !runs(*last)) continue;
    m.reason.clear();
    m.message.clear();
    m.failures = 0;
    m.retry_at = 0;
  }
}

// In seconds; INT64_MAX if the Pod isn't being deleted.
int64_t deletion_grace(const Object& pod) {
  return pod.meta().deletion_grace_period_seconds().value_or(INT64_MAX);
}

// Ends the delays after failed stops and removals.
void retry_stops(PodMemory* memory) {
  memory->cleanup.retry_at = 0;
  for (auto& [name, m] : memory->containers) m.cleanup.retry_at = 0;
}

bool same_annotations(const Object& a, const Object& b) {
  const auto *own = a.meta().annotations(), *other = b.meta().annotations();
  if (!own || !other) return own == other;
  return own->size() == other->size() &&
         std::all_of(own->begin(), own->end(), [&](const auto* entry) {
           return b.annotation(text_of(entry->key())) == text_of(entry->value());
         });
}

// Ends the delays after failed starts that this change of the Pod may have repaired. Variables can
// come from labels and annotations, but those must not make a registry's client try more often.
void retry_starts(const Object& before, const Object& now, PodMemory* memory) {
  for (auto& [name, m] : memory->containers) {
    if (m.retry_at == 0) continue;
    if (before.generation() != now.generation() ||
        (m.reason == "CreateContainerConfigError" &&
         !(before.has_labels_of(now) && same_annotations(before, now))))
      m.retry_at = 0;
  }
}

}  // namespace

PodWorkers::PodWorkers(bus::Ports ports, Edges edges, Identity identity, OnDirty on_dirty,
                       Record record)
    : ports_(ports),
      runtime_(edges.runtime),
      devices_(edges.devices),
      keeper_(edges.keeper),
      calls_(edges.calls),
      gate_(edges.gate),
      refusal_(edges.refusal),
      node_view_(edges.node_view),
      is_confined_(edges.is_confined),
      has_leases_(std::move(edges.has_leases)),
      check_start_(edges.check_start),
      check_ports_(std::move(edges.check_ports)),
      identity_(std::move(identity)),
      on_dirty_(std::move(on_dirty)),
      record_(std::move(record)),
      checker_(ports, edges.runtime, edges.network),
      prober_(ports, checker_,
              {.failed = [this](const Prober::Key& key, ProbeKind kind,
                                const std::string& why) { on_probe_failed(key, kind, why); },
               .changed = [this](const Prober::Key& key) { mark(key.uid); },
               .is_excused =
                   [this, was_fenced = edges.was_fenced](const Prober::Key& key) {
                     const Worker* worker = find(key.uid);
                     return was_fenced && worker != nullptr && worker->pod &&
                            was_fenced(*worker->pod);
                   }}),
      runtime_view_(ports, edges.runtime, identity_.labels(),
                    [this](const std::string& uid) { on_runtime_change(uid); }),
      supply_(
          ports, edges.runtime, edges.client, edges.known, files_, edges.csi, identity_,
          [this](const std::string& uid) { return facts_of(uid); },
          [this](const auto&... which) { return needs_image(which...); },
          [this](const std::string& uid, const std::string& warning) {
            if (!warning.empty()) this->record(uid, "", true, "FailedMount", warning);
            retry_volumes(uid);
          }) {}

void PodWorkers::start(bus::Duration patience, bus::Duration list_every) {
  patience_timer_ = ports_.clock.after(patience, [this] {
    patient_ = false;
    for (const auto& [uid, worker] : workers_) mark(uid);
  });
  runtime_view_.start(list_every);
  supply_.start();
}

// ---- ways in ----

void PodWorkers::set(const Object& pod) {
  std::string uid(pod.uid());
  Worker& worker = workers_[uid];
  if (!worker.pod) {
    worker.known_since = ports_.clock.now();
    arrivals_.push_back(uid);
    read_interrupted(uid, worker);
  }
  supply_.track(worker.pod.value_or(Object()), pod);
  // A deletion, and a later one with a shorter grace period, takes effect at once.
  if (worker.pod && deletion_grace(pod) < deletion_grace(*worker.pod)) retry_stops(&worker.memory);
  if (worker.pod) retry_starts(*worker.pod, pod, &worker.memory);
  const bool carries =
      pod.annotation(containers::kCarryVolumes) || pod.annotation(containers::kCarryLayers);
  worker.carrier = carries ? pod : Object();
  admit(uid, worker, pod);
  retry_resizes(uid);
  mark(uid);
}

void PodWorkers::unset(const std::string& uid, bool forced) {
  Worker* worker = find(uid);
  if (!worker) return;
  supply_.track(worker->pod.value_or(Object()), Object());
  worker->pod.reset();
  worker->forced = forced;
  if (forced) retry_stops(&worker->memory);
  retry_resizes(uid);
  prober_.forget_pod(uid);
  mark(uid);
}

void PodWorkers::all_known() {
  all_known_ = true;
  if (gate_) gate_->on_store_found();
  drop_references();
  retry_resizes("");
  on_runtime_change("");
}

void PodWorkers::drop_reference(std::string_view resource, std::string_view ns,
                                std::string_view name) {
  supply_.drop_reference(resource, ns, name);
  RefKey key{std::string(resource), std::string(name)};
  for (auto& [uid, worker] : workers_) {
    if (!worker.pod || worker.pod->ns() != ns) continue;
    bool uses = PodSupply::references_of(*worker.pod).count(key) > 0;
    for (auto& [container, memory] : worker.memory.containers) {
      memory.retry_at = 0;
      memory.resolved &= !uses;
    }
    mark(uid);
  }
}

void PodWorkers::drop_references() {
  supply_.drop_old();
  for (auto& [uid, worker] : workers_) {
    for (auto& [container, memory] : worker.memory.containers) memory.resolved = false;
  }
}

void PodWorkers::retry_volumes(const std::string& uid) {
  Worker* worker = find(uid);
  if (!worker) return;
  for (auto& [container, memory] : worker->memory.containers) {
    if (memory.reason == "ContainerCreating") memory.retry_at = 0;
  }
  mark(uid);
}

void PodWorkers::evict(const std::string& uid, Eviction eviction) {
  Worker* worker = find(uid);
  if (!worker || !worker->pod) return;
  if (must_end(worker->desired, worker->memory, ports_.clock.wall_ns())) return;
  record(uid, "", true, eviction.reason, eviction.message);
  worker->memory.eviction = std::move(eviction);
  mark(uid);
}

// "" : the first complete list of the runtime has arrived.
void PodWorkers::on_runtime_change(const std::string& uid) {
  if (Worker* worker = uid.empty() ? nullptr : find(uid)) {
    // A status may be computed before the next step.
    if (!worker->interrupted.empty()) repeat_interrupted(*worker, *runtime_view_.of(uid));
    return mark(uid);
  }
  if (!all_known_ || !runtime_view_.synced()) return;
  for (const std::string& orphan : runtime_view_.uids()) workers_.try_emplace(orphan);
  if (!uid.empty()) return mark(uid);
  // Also finds directories of Pods that were removed while the kubelet was down.
  std::error_code code;
  std::filesystem::directory_iterator left;
  if (identity_.on_disk()) left = std::filesystem::directory_iterator(identity_.pod_dir(""), code);
  for (const auto& entry : left) workers_.try_emplace(entry.path().filename().string());
  for (const std::string& user : supply_.users_of_plugins()) workers_.try_emplace(user);
  if (gate_) {
    for (const auto& [holder, pod] : gate_->recorded()) workers_.try_emplace(holder);
  }
  for (const auto& [each, worker] : workers_) mark(each);
}

void PodWorkers::mark(const std::string& uid) {
  dirty_.insert(uid);
  step_soon();
}

void PodWorkers::step_soon() {
  if (dirty_timer_) return;
  dirty_timer_ = ports_.clock.after(bus::Duration(0), [this] { on_dirty_timeout(); });
}

void PodWorkers::on_dirty_timeout() {
  dirty_timer_.reset();
  if (!runtime_view_.synced() || (patient_ && !all_known_)) return;
  admit_arrivals();
  give_turns();
  for (const std::string& uid : std::exchange(dirty_, {})) step(uid);
}

PodWorkers::View PodWorkers::view(const Object& pod) const {
  static const PodMemory kNothing;
  View out{read_pod(pod), *runtime_view_.of(std::string(pod.uid())), &kNothing};
  for (ContainerStatus& c : out.observed.containers) {
    if (ended(c) && c.message.empty()) c.message = termination_message_of(pod, c);
  }
  auto worker = workers_.find(out.desired.uid);
  if (worker == workers_.end()) return out;
  out.known = worker->second.looked_at;
  out.memory = &worker->second.memory;
  if (worker->second.resized) out.desired = worker->second.desired;
  out.gone = worker->second.gone;
  return out;
}

bool PodWorkers::is_busy(std::string_view uid) const {
  auto found = workers_.find(uid);
  if (found == workers_.end()) return false;
  const PodMemory& memory = found->second.memory;
  return found->second.waits_for_turn || memory.sandbox_busy ||
         std::any_of(memory.containers.begin(), memory.containers.end(),
                     [](const auto& c) { return c.second.busy; });
}

bool PodWorkers::may_use(std::string_view ns, const std::string& claim,
                         const std::string& directory) const {
  return !all_known_ || !has_listed() || std::ranges::any_of(workers_, [&](const auto& entry) {
    const auto& [uid, worker] = entry;
    bool may_start = worker.pod && !worker.desired.finished && !worker.desired.terminating;
    if (!may_start && !has_processes(uid) && !is_busy(uid)) return false;
    // Only its views show the claims of a Pod whose object is gone.
    if (identity_.may_mount ? has_view_of(identity_.pod_dir(uid), directory) : !worker.pod)
      return true;
    return worker.pod && worker.pod->ns() == ns &&
           std::ranges::count(storage::claims_of(*worker.pod), claim, &storage::PodClaim::name) > 0;
  });
}

bool PodWorkers::uses_claim(const std::string& uid, std::string_view ns, const std::string& claim,
                            const std::string& directory) const {
  const auto worker = workers_.find(uid);
  const std::optional<Object> pod = worker == workers_.end() ? std::nullopt : worker->second.pod;
  if (!pod) return identity_.may_mount && has_view_of(identity_.pod_dir(uid), directory);
  return pod->ns() == ns &&
         std::ranges::count(storage::claims_of(*pod), claim, &storage::PodClaim::name) > 0;
}

std::set<std::string> PodWorkers::running_with(std::string_view ns, const std::string& claim,
                                               const std::string& directory) const {
  std::set<std::string> out;
  for (const auto& [uid, worker] : workers_) {
    if (!uses_claim(uid, ns, claim, directory)) continue;
    const auto observed = runtime_view_.of(uid);
    for (const ContainerStatus& run : observed->containers) {
      if (run.state == ContainerState::kRunning) out.insert(run.id);
    }
  }
  return out;
}

std::string PodWorkers::termination_message_of(const Object& pod,
                                               const ContainerStatus& run) const {
  if (!identity_.on_disk()) return "";
  std::string uid(pod.uid());
  std::string words =
      read_termination_message(termination_path(identity_, uid, run.name, run.attempt));
  const auto* c = words.empty() && run.exit_code != 0 ? container_of(pod, run.name) : nullptr;
  bool fall_back = c && c->termination_message_policy() &&
                   c->termination_message_policy()->string_view() == "FallbackToLogsOnError";
  // As it will be stored, so that the status equals the stored one.
  return repaired_utf8(fall_back ? log_tail(log_path(uid, run), kMaxLogLines, kMaxLogBytes)
                                 : words);
}

std::string PodWorkers::log_path(const std::string& uid, const ContainerStatus& run) const {
  return identity_.log_dir(uid) + "/" + run.name + "/" + std::to_string(run.attempt) + ".log";
}

// Called before the runtime removes the run: after that, a restarted kubelet wouldn't find it.
void PodWorkers::keep_log(const std::string& uid, const ContainerStatus& run) {
  if (keeper_) keeper_->keep_log(uid, {run.name, run.created_at, log_path(uid, run)});
}

std::vector<Object> PodWorkers::with_disk_limits() const {
  std::vector<Object> out;
  int64_t now = ports_.clock.wall_ns();
  for (const auto& [uid, worker] : workers_) {
    if (!worker.pod || is_critical(*worker.pod) || !has_disk_limits(*worker.pod)) continue;
    if (!must_end(worker.desired, worker.memory, now)) out.push_back(*worker.pod);
  }
  return out;
}

std::vector<LogKeeper::Log> PodWorkers::logs() const {
  std::vector<LogKeeper::Log> out;
  for (const auto& [uid, worker] : workers_) {
    auto observed = runtime_view_.of(uid);
    for (const ContainerStatus& c : observed->containers) {
      if (!runs(c)) continue;
      RunLog log{c.name, c.created_at, log_path(uid, c)};
      out.push_back({c.id, log.path, [this, uid, log](const std::string& file) {
                       if (keeper_) keeper_->keep_log_file(uid, log, file);
                     }});
    }
  }
  return out;
}

LiveLogs PodWorkers::live_logs() const {
  LiveLogs out;
  for (const auto& [uid, worker] : workers_) {
    auto observed = runtime_view_.of(uid);
    for (const ContainerStatus& run : observed->containers) {
      if (run.state != ContainerState::kCreated)
        out[uid].push_back({run.name, run.created_at, log_path(uid, run)});
    }
  }
  return out;
}

// ---- one step ----

void PodWorkers::step(const std::string& uid) {
  Worker* worker = find(uid);
  if (!worker || (worker->pod && worker->admission == Admission::kWaiting)) return;
  auto seen = runtime_view_.of(uid);
  const ObservedPod& observed = *seen;
  if (carry_volumes(uid, *worker, observed)) return;
  const DesiredPod* desired = worker->pod ? &worker->desired : nullptr;
  clear_errors(observed, &worker->memory);
  repeat_interrupted(*worker, observed);
  if (desired) update_runs(uid, *worker, *desired, observed);
  if (desired) measure_start(*worker, observed);
  int64_t now = ports_.clock.wall_ns();
  int64_t grace = desired ? desired->grace_seconds : grace_of(*worker, observed);
  if (worker->memory.eviction) grace = std::min(grace, worker->memory.eviction->grace);
  // A jump of the wall clock must not use up the grace period.
  if (worker->memory.ending_since > 0) {
    worker->memory.ending_since = now - (ports_.clock.now() - worker->ending_since).count();
  } else {
    worker->ending_since = ports_.clock.now();
  }
  grace = grace_in_pause(*worker, grace);
  Plan next = plan(desired, grace, observed, worker->memory, now);
  note_interrupted(uid, *worker, next);
  track_network(uid, *worker, next, observed);
  worker->gone = next.gone;
  worker->looked_at = true;
  int64_t since = worker->memory.ending_since;
  worker->memory.ending_since = !next.ending ? 0 : since > 0 ? since : now;
  if (desired) record_back_off(uid, *worker, *desired, observed);
  if (desired && !next.gone && identity_.on_disk())
    public_logs_.update(*desired, observed, identity_.log_dir(uid));
  for (const Action& action : next.actions) act(uid, action);
  worker->timer.reset();
  if (next.next_at) {
    bus::Duration delay(std::max<int64_t>(*next.next_at - now, 0));
    worker->timer = ports_.clock.after(delay, [this, uid] { mark(uid); });
  }
  on_dirty_(uid);
  clean_up(uid, *worker, observed);
}

void PodWorkers::measure_start(Worker& worker, const ObservedPod& observed) {
  // Containers that exist at the first step are from before this kubelet's start.
  if (!worker.looked_at) worker.measures_start = observed.containers.empty();
  if (!worker.measures_start) return;
  for (const DesiredContainer& container : worker.desired.containers) {
    const ContainerStatus* run = observed.latest(container.name);
    if (run == nullptr || run->started_at == 0) return;
  }
  worker.measures_start = false;
  metrics::observe(start_durations_, ports_.clock.now() - worker.known_since);
}

// Removes the volumes of a Pod that has ended, and all files of one that is gone.
void PodWorkers::clean_up(const std::string& uid, Worker& worker, const ObservedPod& observed) {
  // The scheduler counts nothing for a finished Pod, so its volumes must not hold memory or disk.
  bool finished = worker.pod && worker.desired.finished && identity_.on_disk() &&
                  std::none_of(observed.containers.begin(), observed.containers.end(), may_run);
  if (worker.gone || (finished && supply_.has_volumes(uid))) worker.gone &= supply_.drop(uid);
  if (!worker.gone) return;
  if (identity_.on_disk()) {
    public_logs_.remove(uid);
    release_ids(identity_.pod_dir(uid));
    if (Status s = remove_volumes(identity_.pod_dir(uid)); !s)
      ports_.log.warn("pod " + uid + ": " + s.error().message);
    remove_pod_cgroup(uid);
  }
  if (!worker.pod) workers_.erase(uid);
}

int64_t PodWorkers::grace_of(const Worker& worker, const ObservedPod& observed) const {
  if (worker.forced) return kForcedGrace;
  if (!observed.containers.empty()) return grace_in(observed.containers[0].annotations);
  return observed.sandbox() ? grace_in(observed.sandbox()->annotations) : 0;
}

void PodWorkers::act(const std::string& uid, const Action& action) {
  switch (action.kind) {
    case Action::Kind::kRunSandbox:
      return run_sandbox(uid, action);
    case Action::Kind::kStopSandbox:
      return stop_sandbox(uid, action);
    case Action::Kind::kRemoveSandbox:
      return remove_sandbox(uid, action);
    case Action::Kind::kEnsureImage:
      return ensure_image(uid, action.container);
    case Action::Kind::kResolve:
      return resolve(uid, action.container);
    case Action::Kind::kCreateContainer:
      if (awaits_policies(uid, action.container)) return;
      return create(uid, action);
    case Action::Kind::kStartContainer:
      if (awaits_leases(uid, action.container)) return;
      return start_with_files(uid, action);
    case Action::Kind::kStopContainer:
      return stop_container(uid, action);
    case Action::Kind::kRemoveContainer:
      return remove_without_files(uid, action);
    case Action::Kind::kResizeContainer:
      return resize_container(uid, action);
  }
}

// ---- small things ----

PodWorkers::Worker* PodWorkers::find(const std::string& uid) {
  auto found = workers_.find(uid);
  return found == workers_.end() ? nullptr : &found->second;
}

ContainerMemory& PodWorkers::memory_of(const std::string& uid, const std::string& container) {
  return workers_[uid].memory.containers[container];
}

PodFacts PodWorkers::facts_of(const std::string& uid) const {
  auto observed = runtime_view_.of(uid);
  const SandboxStatus* sandbox = observed->sandbox();
  std::vector<std::string> ips{identity_.address, identity_.ipv6_address};
  if (sandbox && !sandbox->ips.empty()) ips = sandbox->ips;
  return {ips[0],
          identity_.address,
          identity_.node,
          identity_.allocatable_cpu_milli,
          identity_.allocatable_memory_bytes,
          ips.size() > 1 ? ips[1] : "",
          identity_.ipv6_address};
}

}  // namespace kubus::kubelet
