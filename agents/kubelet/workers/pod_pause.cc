// How PodWorkers stop all Pods before the node stops, without ending them.
#include <algorithm>
#include <fstream>
#include <utility>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/units.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

// Has a line "CONTAINER-ID UNIX-NANOSECONDS" for each run that a pause has stopped.
constexpr const char* kInterruptedFile = "/interrupted";
// In seconds: how long critical Pods wait after the others were killed, and the time that they get
// even then. `kubus down` waits 15 s longer than the grace period.
constexpr int64_t kKillingTakes = 2, kLeftForCritical = 10;

}  // namespace

std::optional<int64_t> PodWorkers::pause(int64_t seconds) {
  int64_t now = ports_.clock.now().ns;
  if (!paused_until_) {
    paused_until_ = now + seconds * kSecond;
    for (const auto& [uid, worker] : workers_) mark(uid);
  }
  if (!runtime_view_.synced()) return std::nullopt;
  int64_t running = 0;
  bool only_critical = all_known_ || !patient_;
  for (const auto& [uid, worker] : workers_) {
    auto observed = runtime_view_.of(uid);
    if (std::ranges::all_of(observed->containers, ended)) continue;
    ++running;
    only_critical &= worker.pod && is_critical(*worker.pod);
  }
  if (!critical_paused_until_ &&
      (only_critical || now >= *paused_until_ + kKillingTakes * kSecond)) {
    critical_paused_until_ =
        std::max(*paused_until_, now + std::min(seconds, kLeftForCritical) * kSecond);
    for (const auto& [uid, worker] : workers_) mark(uid);
  }
  return running;
}

void PodWorkers::resume() {
  if (!std::exchange(paused_until_, std::nullopt)) return;
  critical_paused_until_.reset();
  for (const auto& [uid, worker] : workers_) mark(uid);
}

int64_t PodWorkers::grace_in_pause(Worker& worker, int64_t grace) const {
  const auto& until =
      worker.pod && is_critical(*worker.pod) ? critical_paused_until_ : paused_until_;
  worker.memory.paused = until.has_value();
  if (!until) return grace;
  int64_t since = worker.ending_since.ns;
  return std::clamp<int64_t>((*until - since + kSecond - 1) / kSecond, 0,
                             std::max<int64_t>(grace, 0));
}

void PodWorkers::note_interrupted(const std::string& uid, Worker& worker, const Plan& plan) {
  int64_t now = ports_.clock.wall_ns();
  if (!worker.memory.paused || !worker.pod || must_end(worker.desired, worker.memory, now)) return;
  auto observed = runtime_view_.of(uid);
  std::erase_if(worker.interrupted, [&](const auto& run) { return !observed->run(run.first); });
  bool added = false;
  for (const Action& action : plan.actions) {
    if (action.kind == Action::Kind::kStopContainer)
      added |= worker.interrupted.emplace(action.id, now).second;
  }
  if (!added || !identity_.on_disk()) return;
  std::string text;
  for (const auto& [id, since] : worker.interrupted)
    text.append(id).append(" ").append(std::to_string(since)).append("\n");
  if (Status s = kubus::write_file(identity_.pod_dir(uid) + kInterruptedFile, text); !s)
    ports_.log.error(s.error().message);
}

void PodWorkers::read_interrupted(const std::string& uid, Worker& worker) const {
  if (!identity_.on_disk()) return;
  std::ifstream in(identity_.pod_dir(uid) + kInterruptedFile);
  int64_t since = 0;
  for (std::string id; in >> id >> since;) worker.interrupted[id] = since;
}

void PodWorkers::repeat_interrupted(Worker& worker, const ObservedPod& observed) {
  for (const DesiredContainer& c : worker.desired.containers) {
    const ContainerStatus* run = observed.latest(c.name);
    if (!run || !ended(*run)) continue;
    // The next request replaces this one while the status still shows the run.
    if (ends_on_request(c, *run)) worker.memory.containers[c.name].stopped_run = run->id;
    if (!worker.interrupted.contains(run->id)) continue;
    // The view of the runtime lags: the container may have finished its work before the pause.
    if (run->finished_at > 0 && run->finished_at < worker.interrupted[run->id]) continue;
    worker.memory.containers[c.name].run = {.id = run->id, .again = true};
    worker.memory.containers[c.name].stopped_run = run->id;
  }
}

}  // namespace kubus::kubelet
