#include "agents/kubelet/csi/csi_volumes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "agents/kubelet/csi/requests.h"
#include "agents/kubelet/volumes/ownership.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/phrases.h"

namespace kubus::kubelet {
namespace {

// For a registration or an attachment, before the wait is reported as an error.
constexpr std::chrono::seconds kQuietWait{5};
constexpr std::chrono::seconds kRepublishEvery{60};

bus::Duration delay_after(int failures) {
  return backoff_delay(std::chrono::milliseconds(500), std::chrono::seconds(64), failures);
}

std::string message_of(const Status& status) {
  return status ? "" : status.error().message;
}

// Returns whether that was the last volume of the Pod.
bool unlist(std::map<std::string, std::set<std::string>>& by_pod, const std::string& uid,
            const std::string& id) {
  auto at = by_pod.find(uid);
  if (at == by_pod.end() || at->second.erase(id) == 0 || !at->second.empty()) return false;
  by_pod.erase(at);
  return true;
}

}  // namespace

template <class F>
void CsiVolumes::each_use_of(const std::string& uid, F f) {
  auto ids = by_pod_.find(uid);
  if (ids == by_pod_.end()) return;
  for (const std::string& id : ids->second) {
    for (auto& [target, use] : volumes_.at(id).uses) {
      if (use.uid == uid) f(id, use);
    }
  }
}

template <class F>
void CsiVolumes::wake_if(F concerned) {
  for (auto& [id, volume] : volumes_) {
    for (auto& [target, use] : volume.uses) {
      if ((use.pod || use.released) && concerned(volume, use)) wake(id, use);
    }
  }
}

CsiVolumes::CsiVolumes(bus::Ports ports, Edges edges, const std::string& node,
                       const std::string& state_dir)
    : ports_(ports),
      edges_(std::move(edges)),
      drivers_(
          ports,
          {edges_.plugins, edges_.node,
           [this](const CsiDrivers::ByName& drivers) {
             reporter_.set_drivers(drivers);
             wake_if([](const CsiVolume& v, const CsiUse& use) { return v.busy || !use.error; });
           }},
          state_dir),
      reporter_(ports, edges_.client, edges_.node, [this] { wake_attaching(); }),
      tokens_(ports, edges_.client),
      tools_{ports,
             edges_.client,
             edges_.recorder,
             edges_.plugins,
             drivers_,
             reporter_,
             tokens_,
             node,
             state_dir,
             [this] { report_in_use(); },
             lifetime_.watch()} {
  for (CsiVolume& volume : read_records(state_dir, ports_.log)) {
    std::string id = storage::attachment_id(volume.handle);
    for (auto& [target, use] : volume.uses) {
      use.ready = use.mount_point && is_mounted(state_dir + target);
      use.since = ports_.clock.now();
      by_pod_[use.uid].insert(id);
    }
    volumes_[id] = std::move(volume);
  }
}

void CsiVolumes::start() {
  report_in_use();
  drivers_.start();
}

void CsiVolumes::mount(const Object& pod, const std::string& name, const std::string& claim,
                       const Object& persistent, std::function<void(Result<std::string>)> done) {
  CsiSource source{pod, name, {}, persistent, {}};
  storage::CsiHandle handle = handle_of(source);
  std::string id = storage::attachment_id(handle), target = target_path_of(source);
  CsiVolume& volume = volumes_[id];
  if (volume.uses.empty()) {
    volume.handle = handle;
    volume.staging = staging_path_of(source);
  }
  auto [at, fresh] = volume.uses.try_emplace(target);
  CsiUse& use = at->second;
  if (fresh) {
    use.uid = pod.uid();
    use.name = name;
    use.claim = claim;
    use.volume = persistent ? persistent.name() : "";
    use.since = ports_.clock.now();
    by_pod_[use.uid].insert(id);
  }
  use.pod = pod;
  if (use.released) return done(Error(Code::kConflict, "the Pod has ended"));
  std::string path = tools_.state_dir + target;
  if (use.ready && (!use.mount_point || is_mounted(path))) return done(path);
  if (std::exchange(use.ready, false)) {
    volume.staged = false;
    use.error = {};
  }
  if (!use.error && (!use.waits || ports_.clock.now() - use.since >= kQuietWait))
    return done(use.error.error());
  use.waiters.push_back(std::move(done));
  wake(id, use);
}

bool CsiVolumes::release(const std::string& uid) {
  each_use_of(uid, [this](const std::string& id, CsiUse& use) {
    if (std::exchange(use.released, true)) return;
    use.failures = 0;
    use.since = ports_.clock.now();
    wake(id, use);
  });
  return !has_volumes(uid);
}

std::set<std::string> CsiVolumes::pods() const {
  std::set<std::string> out;
  for (const auto& [uid, ids] : by_pod_) out.insert(uid);
  return out;
}

void CsiVolumes::on_pod(const Object& pod) {
  each_use_of(std::string(pod.uid()), [&](const std::string& id, CsiUse& use) {
    if (!std::exchange(use.pod, pod)) wake(id, use);
  });
}

void CsiVolumes::on_claim(std::string_view ns, std::string_view name) {
  wake_if([&](const CsiVolume&, const CsiUse& use) {
    return !use.released && !use.claim.empty() &&
           (name.empty() || (use.claim == name && use.pod.ns() == ns));
  });
}

void CsiVolumes::on_node() {
  Object node = edges_.node();
  if (!node || std::exchange(node_revision_, node.revision()) == node.revision()) return;
  reporter_.sync();
  wake_attaching();
}

// The Node's status changes when a volume is attached.
void CsiVolumes::wake_attaching() {
  wake_if([](const CsiVolume& volume, const CsiUse& use) {
    return volume.attached && !use.ready && !use.released && (volume.busy || !use.error);
  });
}

void CsiVolumes::wake(const std::string& id, CsiUse& use) {
  use.due = ports_.clock.now();
  volumes_.at(id).timer = ports_.clock.after({}, [this, id] { step(id); });
}

// Starts the attempt that is due first.
void CsiVolumes::step(const std::string& id) {
  CsiVolume& volume = volumes_.at(id);
  auto first = volume.uses.end();
  for (auto at = volume.uses.begin(); at != volume.uses.end(); ++at) {
    if (at->second.due && (first == volume.uses.end() || at->second.due < first->second.due))
      first = at;
  }
  if (volume.busy || first == volume.uses.end()) return;
  CsiUse& use = first->second;
  if (bus::Duration left = *use.due - ports_.clock.now(); left > bus::Duration()) {
    volume.timer = ports_.clock.after(left, [this, id] { step(id); });
    return;
  }
  volume.busy = true;
  use.due.reset();
  // In a later turn: finish() may remove what the attempt refers to.
  auto done = [this, id, target = first->first, down = use.released](const CsiOutcome& outcome) {
    volumes_.at(id).ending =
        ports_.clock.after({}, [=, this] { finish(id, target, down, outcome); });
  };
  (use.released ? tear_down : set_up)(tools_, volume, first->first, std::move(done));
}

void CsiVolumes::finish(const std::string& id, const std::string& target, bool tore_down,
                        CsiOutcome outcome) {
  CsiVolume& volume = volumes_.at(id);
  CsiUse& use = volume.uses.at(target);
  volume.busy = false;
  volume.timer = ports_.clock.after({}, [this, id] { step(id); });
  if (tore_down) tokens_.forget(use.uid);
  if (tore_down && outcome.status) return remove_use(id, target);
  if (Status s = save_record(tools_.state_dir, volume); !s) ports_.log.warn(s.error().message);
  if (!outcome.status)
    outcome.status = Error(outcome.status.error().code,
                           fmt::format("{} {}: {}", phrase::kCsiDriver, volume.handle.driver,
                                       outcome.status.error().message));
  bus::Instant now = ports_.clock.now();
  use.error = outcome.status;
  use.waits = outcome.waits;
  if (use.error) use.failures = 0;
  if (!use.due && !use.error) use.due = now + delay_after(use.failures++);
  if (!use.due && outcome.repeat) use.due = now + kRepublishEvery;
  bool quiet = outcome.waits && now - use.since < kQuietWait;
  if (quiet && !use.ready && !use.released) {
    use.due = std::min(*use.due, use.since + kQuietWait);
    return;
  }
  std::string uid = use.uid, trouble = quiet ? "" : message_of(use.error);
  bool news = std::exchange(use.reported, trouble) != trouble;
  // Errors before the start are reported by the container that waits.
  if (news && !trouble.empty() && (use.ready || tore_down)) {
    ports_.log.warn(fmt::format("pod {}, volume {}: {}", uid, use.name, trouble));
    if (use.pod)
      edges_.recorder.warning(use.pod, tore_down ? "FailedUnmount" : "FailedVolumeUpdate",
                              fmt::format("volume \"{}\": {}", use.name, trouble));
  }
  // Only unstaging is left, which goes on without the Pod.
  if (tore_down && !use.may_be_published && unlist(by_pod_, uid, id)) edges_.changed(uid);
  Result<std::string> result = tools_.state_dir + target;
  if (!use.ready && use.error) return;  // unmounted meanwhile: the next attempt is due
  if (!use.ready) result = use.error.error();
  auto waiters = std::exchange(use.waiters, {});
  for (const auto& waiter : waiters) waiter(result);
  if ((news || use.ready) && waiters.empty()) edges_.changed(uid);
}

void CsiVolumes::remove_use(const std::string& id, const std::string& target) {
  CsiVolume& volume = volumes_.at(id);
  std::string uid = volume.uses.at(target).uid;
  for (const auto& waiter : std::exchange(volume.uses.at(target).waiters, {}))
    waiter(Error(Code::kConflict, "the Pod has ended"));
  volume.uses.erase(target);
  if (Status s = save_record(tools_.state_dir, volume); !s) ports_.log.warn(s.error().message);
  bool unused =
      std::ranges::none_of(volume.uses, [&](const auto& use) { return use.second.uid == uid; });
  if (volume.uses.empty()) volumes_.erase(id);
  report_in_use();
  if (unused && unlist(by_pod_, uid, id)) edges_.changed(uid);
}

void CsiVolumes::report_in_use() {
  std::set<std::string> ids;
  for (const auto& [id, volume] : volumes_) {
    if (volume.attached) ids.insert(id);
  }
  reporter_.set_in_use(std::move(ids));
}

}  // namespace kubus::kubelet
