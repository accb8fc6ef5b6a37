// Finds the Pods that crun before 1.21, such as Debian 12's, would run differently from runc:
// - It sets no HOME for a user that the image's /etc/passwd lacks.
// - It doesn't let containers open /dev/net/tun.
// - A command can fail if it runs right after the container's start.
#pragma once

#include <functional>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

// Calls `done` with the handler "runc" for such a Pod, and with "" for others. A Pod gets runc also
// if its user depends on an image that the runtime doesn't have yet.
void choose_beside_old_crun(const Object& pod, Runtime& runtime,
                            std::function<void(Result<std::string>)> done);

}  // namespace kubus::kubelet
