#include "agents/kubelet/pods/pod_options.h"

#include <algorithm>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/node/containers/pod_options.h"

namespace kubus::kubelet {
namespace {

struct ListedMount {
  const core::v1::Volume* volume;
  const core::v1::VolumeMount* mount;
};

// Returns the container's mounts of the volumes that the annotation lists: of an entire one, or of
// the folder of a replica.
std::vector<ListedMount> listed_mounts(const Object& pod, const core::v1::Container& container,
                                       const char* annotation) {
  std::vector<ListedMount> out;
  auto names = containers::annotation_values(pod.annotation(annotation).value_or(""));
  const auto* volumes = pod.as<core::v1::Pod>()->spec()->volumes();
  if (names.empty() || !volumes || !container.volume_mounts()) return out;
  for (const auto* volume : *volumes) {
    if (std::find(names.begin(), names.end(), text_of(volume->name())) == names.end()) continue;
    for (const auto* mount : *container.volume_mounts()) {
      bool entire = text_of(mount->sub_path()).empty() && text_of(mount->sub_path_expr()).empty();
      bool of_replica = volume->persistent_volume_claim() &&
                        text_of(mount->sub_path_expr()).starts_with(containers::kReplicaFolder);
      if ((entire || of_replica) && text_of(mount->name()) == text_of(volume->name()))
        out.push_back({volume, mount});
    }
  }
  return out;
}

template <class Context>
bool restricts_user(const Context* context) {
  return context && (context->run_as_user() || context->run_as_non_root().value_or(false));
}

}  // namespace

void apply_pod_options(const Object& pod, const core::v1::Container& container,
                       ContainerConfig* config) {
  std::string_view user = pod.annotation(containers::kUserName).value_or("");
  if (!user.empty() && !restricts_user(container.security_context()) &&
      !restricts_user(pod.as<core::v1::Pod>()->spec()->security_context())) {
    config->security.run_as_user.reset();
    config->security.run_as_username = user;
  }
  for (const ListedMount& listed : listed_mounts(pod, container, containers::kDeviceVolumes)) {
    auto mount = std::find_if(config->mounts.begin(), config->mounts.end(), [&](const Mount& m) {
      return m.container_path == text_of(listed.mount->mount_path());
    });
    // A privileged container may use every device that is mounted.
    if (!listed.volume->host_path() || mount == config->mounts.end() || config->security.privileged)
      continue;
    config->devices.push_back(
        {mount->container_path, mount->host_path, mount->read_only ? "r" : "rwm"});
    config->mounts.erase(mount);
  }
}

std::string host_lines(const Object& pod, const char* annotation, const std::string& address) {
  std::string out;
  for (const std::string& name :
       containers::annotation_values(pod.annotation(annotation).value_or(""))) {
    if (containers::is_host_name(name)) out += address + "\t" + name + "\n";
  }
  return out;
}

std::vector<MountToFill> mounts_to_fill(const Object& pod, const core::v1::Container& container,
                                        const std::map<std::string, std::string>& volumes) {
  std::vector<MountToFill> out;
  for (const auto& [volume, mount] : listed_mounts(pod, container, containers::kFillFromImage)) {
    const auto* claim = volume->persistent_volume_claim();
    bool writable = volume->empty_dir() || volume->host_path() ||
                    (claim && !claim->read_only().value_or(false)) ||
                    (volume->nfs() && !volume->nfs()->read_only().value_or(false));
    // A policy may allow directories of the node only if they are mounted read-only.
    if (volume->host_path() && mount->read_only().value_or(false)) writable = false;
    auto path = volumes.find(string_of(volume->name()));
    if (!writable || path == volumes.end()) continue;
    std::string folder = string_of(mount->sub_path_expr());
    if (!folder.empty())
      folder.replace(0, containers::kReplicaFolder.size(),
                     pod.annotation(containers::kReplica).value_or("1"));
    out.push_back({string_of(mount->mount_path()), path->second, folder,
                   claim ? string_of(claim->claim_name()) : ""});
  }
  return out;
}

}  // namespace kubus::kubelet
