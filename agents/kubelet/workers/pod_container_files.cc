// How PodWorkers describe images, and keep the files that would end with a container.
#include <fmt/format.h>

#include <boost/json.hpp>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/volumes/container_files.h"
#include "agents/kubelet/volumes/filling.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "bus/ports/lanes.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/image/name.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr const char* kContainerFilesLane = "container-files";

Status pass_files_on(const std::string& socket, const std::string& from, const std::string& to,
                     ContainerFiles::Present present) {
  auto earlier = ContainerFiles::find(socket, from);
  if (!earlier) return earlier.error();
  auto next = ContainerFiles::find(socket, to);
  if (!next) return next.error();
  return earlier->move_to(*next, present);
}

// Returns the directory in which a layer waits for this container.
std::string saved_layers(const Identity& node, const Object& pod, const std::string& container) {
  const std::string_view replica = pod.annotation(containers::kReplica).value_or("");
  return node.state_dir + "/layers/" +
         agents::sha256(fmt::format("{} {} {}", pod.ns(), container, replica));
}

Status take_saved_layer(const Identity& node, const std::string& directory, const std::string& id) {
  drop_saved_layers(node.state_dir + "/layers");
  if (!exists(directory)) return {};
  auto files = ContainerFiles::find(node.runtime_socket, id);
  return files ? files->take_layer(directory) : files.error();
}

// Unlike volumes, layers don't keep a Pod from ending if the runtime can't give them.
void save_layers(const Identity& node, const Object& pod, const ObservedPod& observed) {
  if (pod.annotation(containers::kCarryLayers) != "true") return;
  for (const ContainerStatus& run : observed.containers) {
    if (&run != observed.latest(run.name)) continue;
    if (auto files = ContainerFiles::find(node.runtime_socket, run.id))
      (void)files->save_layer(saved_layers(node, pod, run.name));
  }
}

Status save_carried_volumes(const Identity& node, const Object& pod, const ObservedPod& observed) {
  json::error_code code;
  json::value wanted = json::parse(pod.annotation(containers::kCarryVolumes).value_or(""), code);
  for (const ContainerStatus& run : observed.containers) {
    if (&run != observed.latest(run.name) || object_in(wanted, run.name).empty()) continue;
    auto files = ContainerFiles::find(node.runtime_socket, run.id);
    if (!files) return files.error();
    for (const auto& [path, directory] :
         files->transient_volumes(node.volumes_dir(std::string(pod.uid())))) {
      std::string place = string_in(value_in(wanted, run.name), path);
      if (place.empty()) continue;
      if (Status s = save_for_filling(directory, carried_files(node.state_dir, pod.ns(), place));
          !s)
        return s;
    }
  }
  return {};
}

}  // namespace

void PodWorkers::describe_image(const std::string& uid, const std::string& container) {
  constexpr size_t kMaxBytes = 32 << 10;
  Worker& worker = workers_[uid];
  const Image& image = worker.images[container];
  const std::string name = string_of(container_of(*worker.pod, container)->image());
  const std::string prefix = agents::repository_of(agents::full_name(name)) + "@";
  auto description = std::make_shared<json::object>();
  for (const std::string& digest : image.digests) {
    if (digest.starts_with(prefix))
      make_array(*description, "digests").emplace_back(digest.substr(prefix.size()));
  }
  auto read = [description, socket = identity_.runtime_socket, id = image.id] {
    auto config = socket.empty() ? json::object() : declared_by_image(socket, id);
    if (config && json::serialize(*config).size() <= kMaxBytes) (*description)["config"] = *config;
  };
  auto report = [this, uid, container, description] {
    if (find(uid) == nullptr) return;
    ContainerMemory& memory = memory_of(uid, container);
    memory.resolved = true;
    memory.reason = containers::kDescribedReason;
    memory.message = json::serialize(*description);
    settle(uid, container, {}, "");
  };
  supply_.find_import(name, lifetime_.bind([this, description, read, report](bool imported) {
    if (imported || !identity_.on_disk()) description->erase("digests");
    ports_.workers.run(bus::hanging_lane(kContainerFilesLane), read, lifetime_.bind(report));
  }));
}

void PodWorkers::start_with_files(const std::string& uid, const Action& action) {
  auto observed = runtime_view_.of(uid);
  const Object pod = workers_[uid].pod.value_or(Object());
  const ContainerStatus* before = observed->previous(action.container);
  if (pod.annotation(containers::kKeepContainerFiles) != "true" ||
      pod.annotation(containers::kAttended) || !identity_.on_disk() ||
      (before != nullptr && !ended(*before)))
    return start_container(uid, action);
  memory_of(uid, action.container).busy = true;
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      bus::hanging_lane(kContainerFilesLane),
      [result, pod, action, node = identity_, from = before != nullptr ? before->id : ""] {
        *result = from.empty()
                      ? take_saved_layer(node, saved_layers(node, pod, action.container), action.id)
                      : pass_files_on(node.runtime_socket, from, action.id,
                                      ContainerFiles::Present::kIsReplaced);
      },
      lifetime_.bind([this, uid, action, result] {
        if (!*result)
          record(uid, action.container, true, "FilesNotKept",
                 "The container starts with the image's files: " + result->error().message);
        start_container(uid, action);
      }));
}

// A run that has got the files, but never started, returns them.
void PodWorkers::remove_without_files(const std::string& uid, const Action& action) {
  auto observed = runtime_view_.of(uid);
  const Object pod = workers_[uid].pod.value_or(Object());
  const ContainerStatus* run = observed->run(action.id);
  const ContainerStatus* before = observed->previous(action.container);
  if (!pod || pod.annotation(containers::kKeepContainerFiles) != "true" || !identity_.on_disk() ||
      run == nullptr || run->state != ContainerState::kCreated || before == nullptr)
    return remove_container(uid, action);
  memory_of(uid, action.container).busy = true;
  ports_.workers.run(
      bus::hanging_lane(kContainerFilesLane),
      [socket = identity_.runtime_socket, from = run->id, to = before->id] {
        (void)pass_files_on(socket, from, to, ContainerFiles::Present::kStays);
      },
      lifetime_.bind([this, uid, action] { remove_container(uid, action); }));
}

bool PodWorkers::has_volumes_to_carry(const Worker& worker) const {
  return worker.carrier && worker.carrying != Carrying::kDone && identity_.on_disk() &&
         (!worker.pod || must_end(worker.desired, worker.memory, ports_.clock.wall_ns()));
}

bool PodWorkers::carry_volumes(const std::string& uid, Worker& worker,
                               const ObservedPod& observed) {
  static constexpr std::chrono::seconds kRetry{10};
  if (worker.carrying == Carrying::kBusy) return true;
  if (!has_volumes_to_carry(worker) || !std::ranges::all_of(observed.containers, ended))
    return false;
  worker.carrying = Carrying::kBusy;
  const bool is_slow = worker.carrier.annotation(containers::kCarryVolumes).has_value();
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      bus::hanging_lane(is_slow ? "fill-volumes" : kContainerFilesLane),
      [result, node = identity_, pod = worker.carrier, observed] {
        save_layers(node, pod, observed);
        *result = save_carried_volumes(node, pod, observed);
      },
      lifetime_.bind([this, uid, result] {
        workers_[uid].carrying = *result ? Carrying::kDone : Carrying::kNotBegun;
        if (*result) return mark(uid);
        record(uid, "", true, "FailedCarryVolumes", result->error().message);
        workers_[uid].timer = ports_.clock.after(kRetry, [this, uid] { mark(uid); });
      }));
  return true;
}

}  // namespace kubus::kubelet
