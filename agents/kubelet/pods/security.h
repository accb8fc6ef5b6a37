// Permissions and resource limits of containers. Pure, except that it checks whether a seccomp
// profile exists.
#pragma once

#include <optional>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::core::v1 {
struct Container;
struct PodSpec;
}  // namespace kubus::core::v1

namespace kubus::kubelet {

Sharing sharing_of(const core::v1::PodSpec& spec);

// The container's settings override the Pod's. `profiles`: the directory of seccomp profiles.
// kInvalid: runAsNonRoot doesn't hold, or a profile is missing.
Result<Security> security_of(const core::v1::PodSpec& spec, const core::v1::Container& container,
                             const Image& image, const std::string& profiles);

// Returns CPU shares and quota, the memory limit and the OOM score by QoS class. `node_memory`: the
// node's, in bytes.
Resources resources_of(const Object& pod, const core::v1::Container& container,
                       int64_t node_memory);

// Returns the same for what all containers of the Pod share; nullopt: it has no resources of its
// own.
std::optional<Resources> pod_resources_of(const Object& pod);

// Returns an error with the reason and a remedy if this node can't run the Pod. Volumes and images
// are checked later, when they are prepared.
Status refusal_of(const Object& pod, const std::vector<std::string>& allowed_sysctls = {});

// Return those errors of refusal_of() and security_of() that don't depend on the node's files.
Status check_without_node(const core::v1::PodSpec& spec,
                          const std::vector<std::string>& allowed_sysctls);
Status check_user(const core::v1::PodSpec& spec, const core::v1::Container& container,
                  const Image& image);

}  // namespace kubus::kubelet
