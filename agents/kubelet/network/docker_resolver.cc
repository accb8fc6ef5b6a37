#include "agents/kubelet/network/docker_resolver.h"

#include <unistd.h>

#include "services/common/host/node/containers/docker_resolver.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {

Status request_docker_resolver(const SandboxConfig& sandbox, const Identity& identity) {
  if (!identity.on_disk()) return {};
  std::string path = identity.pod_dir(sandbox.uid) + containers::kDockerResolverFile;
  auto annotation = sandbox.annotations.find(containers::kDockerResolver);
  if (annotation != sandbox.annotations.end() && annotation->second == "true")
    return write_in_place(path, identity.dns.server);
  ::unlink(path.c_str());
  return {};
}

}  // namespace kubus::kubelet
