// PodWorkers: changes of CPU and memory while a Pod runs.
#include <algorithm>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/pod_cgroup.h"
#include "agents/kubelet/pods/pod_level.h"
#include "agents/kubelet/pods/security.h"
#include "agents/kubelet/pods/units.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "schemas/core/v1/pod_generated.h"

namespace kubus::kubelet {
namespace {

bool is_smaller(const Room& a, const Room& b) {
  return a.cpu <= b.cpu && a.memory <= b.memory;
}

}  // namespace

void PodWorkers::admit(const std::string& uid, Worker& worker, const Object& pod) {
  bool same_spec = worker.pod && !worker.resized && pod.generation() > 0 &&
                   worker.pod->generation() == pod.generation();
  Grants before;
  if (!same_spec) before = worker.pod ? grants_of(*worker.pod) : reported_grants(pod);
  if (same_spec || !differ(before, grants_of(pod))) return grant(worker, pod);
  Object old = with_grants(pod, before);
  Room wanted = requests_of(pod),
       node{identity_.allocatable_cpu_milli, identity_.allocatable_memory_bytes};
  std::optional<ResizePending> refusal;
  if (!is_smaller(wanted, requests_of(old)))
    refusal = all_known_ ? kubelet::refusal_of(wanted, room_of_others(uid), node)
                         : ResizePending{"Deferred", "the node's other Pods aren't known yet"};
  if (!refusal) {
    grant(worker, pod);
    return record(uid, "", false, "ResizeStarted", "Pod resize started");
  }
  if (!old.terminating()) supply_.follow(old);
  set_pod(worker, std::move(old));
  worker.resized = pod;
  resizing_.insert(uid);
  auto earlier = std::exchange(worker.memory.resize_pending, refusal);
  if (!earlier || earlier->reason != refusal->reason)
    record(uid, "", true, ("Resize" + refusal->reason).c_str(), refusal->message);
}

void PodWorkers::grant(Worker& worker, const Object& pod) {
  set_pod(worker, pod);
  if (!pod.terminating()) supply_.follow(pod);
  worker.resized.reset();
  worker.memory.resize_pending.reset();
}

void PodWorkers::set_pod(Worker& worker, Object pod) {
  DesiredPod before = std::exchange(worker.desired, read_pod(pod));
  for (size_t i = 0; i < std::min(before.containers.size(), worker.desired.containers.size());
       ++i) {
    const DesiredContainer& c = worker.desired.containers[i];
    if (c.image == before.containers[i].image) continue;
    // The image that was found for the next start, or the failure to pull it, no longer counts.
    ContainerMemory& m = worker.memory.containers[c.name];
    m.image_id.clear();
    m.retry_at = 0;
  }
  worker.requests = requests_of(pod);
  worker.pod = std::move(pod);
}

void PodWorkers::retry_resizes(const std::string& changed) {
  for (const std::string& uid : std::set(resizing_)) {
    if (uid == changed) continue;
    Worker* worker = find(uid);
    resizing_.erase(uid);
    if (!worker || !worker->pod || !worker->resized) continue;
    admit(uid, *worker, Object(*worker->resized));
    mark(uid);
  }
}

Room PodWorkers::room_of_others(const std::string& uid) const {
  Room out;
  for (const auto& [other, worker] : workers_) {
    if (other == uid || !worker.pod || worker.desired.finished) continue;
    if (worker.admission == Admission::kRejected) continue;
    out.add(worker.requests);
  }
  return out;
}

void PodWorkers::restart_to_resize(Worker& worker, const DesiredContainer& container,
                                   const ContainerStatus& run) {
  ContainerMemory& m = worker.memory.containers[container.name];
  if (!m.run.kill_reason.empty() || resize_of(container, run, m) != Resize::kRestart) return;
  m.run.kill_reason = "Container " + container.name + " resize requires restart";
  m.run.again = true;
}

// The kernel would kill processes to meet a limit below their usage.
void PodWorkers::resize_container(const std::string& uid, const Action& action) {
  const Object& pod = *workers_[uid].pod;
  const auto* c = container_of(pod, action.container);
  if (!c) return;
  memory_of(uid, action.container).busy = true;
  Resources to = resources_of(pod, *c, identity_.memory_bytes);
  std::string text = with_pod_level(pod, resources_text(*c));
  if (to.memory_limit_bytes == 0) return apply_resources(uid, action, to, text);
  Labels one = identity_.labels();
  one[kPodUid] = uid;
  one[kContainerName] = action.container;
  runtime_.usage(
      one, lifetime_.bind([this, uid, action, to, text](Result<std::vector<Usage>> used) {
        auto limit = static_cast<uint64_t>(to.memory_limit_bytes);
        for (const Usage& u : used ? *used : std::vector<Usage>()) {
          if (u.container_id != action.id || u.memory_bytes <= limit) continue;
          return on_resized(
              uid, action, text,
              Error(Code::kInvalid, "attempting to set the memory limit (" + std::to_string(limit) +
                                        ") below current usage (" + std::to_string(u.memory_bytes) +
                                        ")"));
        }
        apply_resources(uid, action, to, text);
      }));
}

void PodWorkers::apply_resources(const std::string& uid, const Action& action,
                                 const Resources& resources, const std::string& text) {
  auto limit_pod = [this, uid] {
    const Worker* now = find(uid);
    if (!now || !now->pod || !identity_.on_disk()) return Status();
    const auto own = pod_resources_of(*now->pod);
    return own ? create_pod_cgroup(uid, *own) : Status();
  };
  // With cgroups v1, the Pod's CPU limit must rise before its containers', and fall after them.
  (void)limit_pod();
  auto on_updated = [this, uid, action, text, limit_pod](const Status& s) {
    const Status whole = s ? limit_pod() : s;
    on_resized(uid, action, text, whole);
    if (Worker* now = find(uid); now && s && !whole)
      now->memory.containers[action.container].resized.applied = without_pod_level(text);
  };
  runtime_.update_resources(action.id, resources, lifetime_.bind(on_updated));
}

void PodWorkers::on_resized(const std::string& uid, const Action& action, const std::string& text,
                            const Status& status) {
  Worker* worker = find(uid);
  if (!worker) return;
  Resized& r = worker->memory.containers[action.container].resized;
  if (r.id != action.id) r = {.id = action.id};
  if (status) {
    r = {.id = action.id, .applied = text};
    record(uid, action.container, false, "ResizeCompleted", "Container resize completed");
  } else {
    if (r.error != status.error().message)
      record(uid, action.container, true, "ResizeError", status.error().message);
    r.error = status.error().message;
    r.retry_at = ports_.clock.wall_ns() + retry_after(++r.failures);
  }
  settle(uid, action.container, {}, "");
}

}  // namespace kubus::kubelet
