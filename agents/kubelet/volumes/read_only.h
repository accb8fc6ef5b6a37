// Read-only views of directories, with everything that is mounted below them.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

// Mounts `from` at `to`, which is created, so that neither it nor the mounts below it can be
// written through `to`. Does nothing if something is mounted there already.
Status mount_read_only(const std::string& from, const std::string& to);

}  // namespace kubus::kubelet
