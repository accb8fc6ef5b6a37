// The annotations of services/common/host/node/containers/pod_options.h, for one container. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "schemas/lib/object.h"

namespace kubus::core::v1 {
struct Container;
}

namespace kubus::kubelet {

// Sets the user by name, and turns mounts into devices. Neither gives a Pod more than its fields
// could: the name is ignored beside runAsUser and runAsNonRoot, and only hostPath volumes are
// devices.
void apply_pod_options(const Object& pod, const core::v1::Container& container,
                       ContainerConfig* config);

// Returns the lines of /etc/hosts that give the address the names in the annotation.
std::string host_lines(const Object& pod, const char* annotation, const std::string& address);

struct MountToFill {
  std::string container_path, host_path;
  std::string sub_path;  // the folder of a replica; "": the entire volume
  std::string claim;     // "": it is another kind of volume
};

// Returns the container's mounts that get the image's files. `volumes`: host paths by name.
std::vector<MountToFill> mounts_to_fill(const Object& pod, const core::v1::Container& container,
                                        const std::map<std::string, std::string>& volumes);

}  // namespace kubus::kubelet
