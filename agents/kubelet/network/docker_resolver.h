// The kubelet's part of containers::kDockerResolver.
#pragma once

#include "agents/kubelet/pods/identity.h"

namespace kubus::kubelet {

// Writes or removes the Pod's containers::kDockerResolverFile. Call it before the sandbox starts.
Status request_docker_resolver(const SandboxConfig& sandbox, const Identity& identity);

}  // namespace kubus::kubelet
