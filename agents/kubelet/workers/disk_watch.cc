#include "agents/kubelet/workers/disk_watch.h"

#include <algorithm>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/volumes/disk_use.h"
#include "agents/kubelet/volumes/volumes.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kubelet {
namespace {

constexpr bus::Duration kInterval = std::chrono::seconds(10);
constexpr int kMaxShare = 20;  // measures during a twentieth of the time at most

}  // namespace

DiskWatch::DiskWatch(bus::Ports ports, Runtime& runtime, Identity identity,
                     std::function<std::vector<Object>()> pods, Evict evict)
    : ports_(ports),
      runtime_(runtime),
      identity_(std::move(identity)),
      pods_(std::move(pods)),
      evict_(std::move(evict)) {}

void DiskWatch::start() {
  wait(kInterval);
}

void DiskWatch::wait(bus::Duration delay) {
  timer_ = ports_.clock.after(delay, [this] { look(); });
}

void DiskWatch::look() {
  if (pods_().empty()) {
    last_.clear();
    return wait(kInterval);
  }
  began_ = ports_.clock.now();
  runtime_.usage(identity_.labels(), lifetime_.bind([this](Result<std::vector<Usage>> containers) {
    containers ? measure(*containers) : wait(kInterval);
  }));
}

void DiskWatch::measure(const std::vector<Usage>& containers) {
  auto all = std::make_shared<std::vector<Measured>>();
  for (const Object& pod : pods_()) {
    Measured one{pod, {}};
    for (const Usage& u : containers) {
      if (value_or_empty(u.labels, kPodUid) == pod.uid())
        one.use.containers[value_or_empty(u.labels, kContainerName)] +=
            static_cast<int64_t>(u.disk_bytes);
    }
    all->push_back(std::move(one));
  }
  auto job = [all, identity = identity_] {
    for (auto& [pod, use] : *all) {
      std::string uid(pod.uid());
      for (const std::string& name : disk_volumes(pod)) {
        std::string dir = volume_directory(identity.volumes_dir(uid), *volume_named(pod, name));
        use.volumes[name] = size_below(dir).bytes;
      }
      for (const auto* c : containers_of(pod)) {
        std::string name = string_of(c->name());
        use.containers[name] += size_below(identity.log_dir(uid) + "/" + name).bytes;
      }
    }
  };
  ports_.workers.run("disk", job, lifetime_.bind([this, all] { on_measured(*all); }));
}

void DiskWatch::on_measured(const std::vector<Measured>& all) {
  last_ = all;
  for (const auto& [pod, use] : all) {
    if (auto why = exceeded_disk_limit(pod, use)) evict_(std::string(pod.uid()), *why);
  }
  wait(std::max(kInterval, (ports_.clock.now() - began_) * kMaxShare));
}

}  // namespace kubus::kubelet
