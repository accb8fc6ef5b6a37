#include "agents/kubelet/pods/container_status.h"

#include <algorithm>
#include <boost/json/parse.hpp>

#include "agents/kubelet/pods/pod_level.h"
#include "agents/kubelet/pods/resize.h"
#include "agents/kubelet/pods/units.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/image/containerd_errors.h"
#include "services/common/host/node/containers/container_options.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

json::value time_of(int64_t ns) {
  if (ns <= 0) return nullptr;
  return json::value(codec::format_time(ns / kSecond));
}

std::string full_id(const std::string& runtime, const std::string& id) {
  return runtime + "://" + id;
}

json::object terminated(const ContainerStatus& c, const std::string& runtime) {
  json::object out{{"exitCode", c.exit_code}};
  std::string reason = c.reason;
  if (reason.empty()) reason = c.exit_code == 0 ? "Completed" : "Error";
  out["reason"] = reason;
  bool never_ran = c.reason == "StartError" || c.reason == "ContainerCannotRun";
  if (!c.message.empty()) out["message"] = never_ran ? with_advice(c.message) : c.message;
  out["startedAt"] = time_of(c.started_at);
  out["finishedAt"] = time_of(c.finished_at);
  out["containerID"] = full_id(runtime, c.id);
  return {{"terminated", std::move(out)}};
}

json::object waiting(std::string reason, const std::string& message) {
  json::object out{{"reason", std::move(reason)}};
  if (!message.empty()) out["message"] = message;
  return {{"waiting", std::move(out)}};
}

// In a Pod with init containers the usual reason is PodInitializing, for all containers: kubectl
// shows any other as a problem.
json::object not_started(const DesiredPod& pod, const DesiredContainer& c,
                         const PodMemory& memory) {
  const ContainerMemory& m = memory.of(c.name);
  if (c.stopped) return waiting(containers::kStoppedReason, "");
  if (!m.reason.empty() && m.reason != "ContainerCreating") return waiting(m.reason, m.message);
  bool has_init = !pod.containers.empty() && pod.containers.front().init;
  return waiting(has_init ? "PodInitializing" : "ContainerCreating",
                 m.reason.empty() ? memory.sandbox_error : m.message);
}

std::string back_off(const DesiredPod& pod, const DesiredContainer& c, int64_t delay) {
  return "back-off " + std::to_string(delay / kSecond) + "s restarting failed container=" + c.name +
         " pod=" + pod.name + "_" + pod.ns + "(" + pod.uid + ")";
}

// The state between two runs.
json::object resting(const DesiredPod& pod, const DesiredContainer& c, const ContainerStatus& last,
                     const PodMemory& memory, const std::string& runtime, int64_t now) {
  const ContainerMemory& m = memory.of(c.name);
  if (c.stopped || (ends_on_request(c, last) && m.reason.empty())) return terminated(last, runtime);
  int64_t delay = restart_due(last) - last.finished_at;
  if (delay > 0 && now < restart_due(last) && !image_changed(c, last))
    return waiting("CrashLoopBackOff", back_off(pod, c, delay));
  if (!m.reason.empty()) return waiting(m.reason, m.message);
  if (!memory.sandbox_error.empty()) return not_started(pod, c, memory);
  return terminated(last, runtime);
}

bool has(const json::object& state, const char* what) {
  return state.contains(what);
}

// Returns the image of the run that `state` describes: a changed image shows once it is in use.
std::string image_in(const json::object& state, const DesiredContainer& c,
                     const ContainerStatus* last) {
  bool earlier = last && !has(state, "waiting") && image_changed(c, *last);
  return earlier ? noted(*last, kImage) : c.image;
}

void note_request(const DesiredContainer& c, const ContainerMemory& m, const ContainerStatus* run,
                  json::value* state) {
  json::value* end = state->as_object().if_contains("terminated");
  if (end && (ends_on_request(c, *run) || run->id == m.stopped_run))
    end->at("reason") = containers::kStoppedReason;
}

// What the node grants, and what the run has already.
void add_resources(const DesiredContainer& c, const ContainerStatus* last, const ContainerMemory& m,
                   json::object* out) {
  if (c.resources.empty()) return;
  json::value granted = json::parse(c.resources, out->storage());
  auto applied = last ? applied_resources(*last, m) : std::nullopt;
  if (const json::value* requests = granted.as_object().if_contains("requests"))
    (*out)["allocatedResources"] = *requests;
  if (!applied || applied->empty()) return;
  json::value actual = *applied == c.resources ? std::move(granted) : json::parse(*applied);
  actual.as_object().erase(kPodLevel);
  (*out)["resources"] = std::move(actual);
}

}  // namespace

std::string with_advice(const std::string& message) {
  if (containerd_error::matches(message, containerd_error::kMemoryTooLow))
    return message + "; raise resources.limits.memory";
  if (containerd_error::matches(message, containerd_error::kUserMissing))
    return message + "; the image's /etc/passwd lacks its USER; set securityContext.runAsUser";
  if (containerd_error::matches(message, containerd_error::kProgramMissing))
    return message + "; check that the image contains the program in `command`";
  if (containerd_error::matches(message, containerd_error::kNotExecutable) ||
      (containerd_error::matches(message, containerd_error::kNoPermission) &&
       containerd_error::matches(message, containerd_error::kExec)))
    return message + "; the program in `command` isn't executable";
  return message;
}

ContainerView view_of(const DesiredPod& pod, const DesiredContainer& c, const ObservedPod& observed,
                      const PodMemory& memory, const std::string& runtime, int64_t now,
                      const json::storage_ptr& storage) {
  ContainerView out{.json = json::object(storage)};
  const ContainerStatus* last = observed.latest(c.name);
  const ContainerStatus* before = observed.previous(c.name);
  const RunMemory* run = last && runs(*last) ? memory.of(c.name).of_run(last->id) : nullptr;
  json::object state(storage);
  bool ephemeral = std::any_of(pod.ephemeral.begin(), pod.ephemeral.end(),
                               [&](const DesiredContainer& e) { return e.name == c.name; });
  bool outdated = last && !ephemeral && is_outdated(*last, round_of(pod, observed));
  if (!last) {
    state = not_started(pod, c, memory);
  } else if (runs(*last) && run && !run->hook_done) {
    state = waiting("ContainerCreating",
                    std::string("its ") + phrase::kPostStart + " hook is still running");
  } else if (runs(*last)) {
    state = {{"running", {{"startedAt", time_of(last->started_at)}}}};
    out.stage = Stage::kRunning;
  } else if (may_run(*last)) {
    state = waiting("ContainerStatusUnknown",
                    "the runtime can't determine whether this container runs; it is stopped before "
                    "it can start again");
    out.stage = Stage::kRunning;
  } else if (!ended(*last)) {
    state = not_started(pod, c, memory);
  } else {
    bool winding_down = must_end(pod, memory, now) || all_done(pod, observed, memory);
    bool again = !winding_down && (outdated || runs_again(pod, c, *last, memory));
    state = again && !stays_completed(pod, c, observed, memory)
                ? resting(pod, c, *last, memory, runtime, now)
                : terminated(*last, runtime);
    if (again && outdated && has(state, "terminated"))
      state = waiting("RestartingAllContainers", "");
    bool well = last->exit_code == 0;
    if (!again) out.stage = well ? Stage::kEndedWell : Stage::kEndedBadly;
  }
  if (last && ended(*last) && !has(state, "terminated")) before = last;
  out.ran = (last && last->state != ContainerState::kCreated) || before;
  const SandboxStatus* sandbox = observed.sandbox();
  out.ran_here = last && last->state != ContainerState::kCreated && sandbox &&
                 last->sandbox_id == sandbox->id && !outdated;
  bool passed = c.init && !c.sidecar && out.stage == Stage::kEndedWell;
  std::string image = image_in(state, c, last);
  out.json = {
      {"name", c.name},
      {"state", std::move(state)},
      {"lastState", before && ended(*before) ? terminated(*before, runtime) : json::object()},
      {"ready", passed || (run && run->ready)},
      {"restartCount", static_cast<int64_t>(last ? last->attempt : 0)},
      {"image", image},
      {"imageID", last ? last->image_ref : ""}};
  note_request(c, memory.of(c.name), last, &out.json["state"]);
  note_request(c, memory.of(c.name), before, &out.json["lastState"]);
  if (last) out.json["containerID"] = full_id(runtime, last->id);
  out.json["started"] = run && run->started;
  add_resources(c, last, memory.of(c.name), &out.json);
  if (std::string signal = last ? noted(*last, kStopSignal) : ""; !signal.empty())
    out.json["stopSignal"] = signal;
  return out;
}

}  // namespace kubus::kubelet
