// The step of PodWorkers that gives empty volumes the files of a container's image.
#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/pod_options.h"
#include "agents/kubelet/volumes/filling.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "bus/ports/lanes.h"
#include "services/common/host/image/extract.h"

namespace kubus::kubelet {
namespace {

Status fill_from_image(const std::string& socket, const agents::ImageNames& image,
                       const std::string& view, std::vector<Mount> mounts) {
  std::erase_if(mounts, [](const Mount& m) { return !needs_filling(m.host_path); });
  if (mounts.empty()) return {};
  return agents::with_image_at(socket, image, view, [&]() -> Status {
    for (const Mount& m : mounts) {
      if (Status s = fill_volume(view, m.container_path, m.host_path); !s) return s;
    }
    return {};
  });
}

}  // namespace

void PodWorkers::fill_volumes(const std::string& uid, const std::string& container) {
  Worker& worker = workers_[uid];
  const auto* c = container_of(*worker.pod, container);
  std::vector<Mount> mounts;
  if (c && identity_.on_disk())
    mounts = mounts_to_fill(*worker.pod, *c, worker.supplies[container].volumes);
  if (mounts.empty()) return get_devices(uid, container);
  std::vector<std::string> paths;
  for (const Mount& m : mounts) paths.push_back(m.host_path);
  // Most starts have nothing to fill, and must not wait for the copies of other Pods.
  auto all_filled = [paths] {
    return std::ranges::any_of(paths, needs_filling) ? Error(Code::kNotFound, "no files")
                                                     : Status();
  };
  files_.run(uid, paths, all_filled, [=, this](const Status& filled) {
    const Worker* now = find(uid);
    if (!now || !now->pod) return settle(uid, container, {}, "");
    if (filled) return get_devices(uid, container);
    if (filled.error().code == Code::kTimeout)
      return settle(uid, container, filled, "ContainerCreating");
    copy_from_image(uid, container, mounts);
  });
}

void PodWorkers::copy_from_image(const std::string& uid, const std::string& container,
                                 const std::vector<Mount>& mounts) {
  Worker& worker = workers_[uid];
  auto result = std::make_shared<Status>();
  auto fill = [result, mounts, socket = identity_.runtime_socket,
               image = names_of(worker.images[container]),
               view = identity_.state_dir + "/mounts/.image"] {
    *result = fill_from_image(socket, image, view, mounts);
  };
  auto finish = [this, result, uid, container] {
    Worker* now = find(uid);
    if (*result && now && now->pod) return get_devices(uid, container);
    settle(uid, container, *result, "CreateContainerError");
  };
  runtime_.version(lifetime_.bind([this, uid, container, fill,
                                   finish](const Result<RuntimeVersion>& runtime) {
    if (!runtime) return settle(uid, container, runtime.error(), "CreateContainerError");
    // One queue for the node: Pods that share a volume fill it one after the other.
    if (runtime->name == "containerd")
      return ports_.workers.run(bus::hanging_lane("fill-volumes"), fill, lifetime_.bind(finish));
    record(uid, container, true, "VolumeNotFilled",
           "New volumes stay empty: the node reads the files of images only from containerd");
    finish();
  }));
}

}  // namespace kubus::kubelet
