// A temporary file for manifests, which can contain Secrets.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::cli {

// Creates an empty file kubus-PURPOSE-XXXXXX.yaml in $TMPDIR or /tmp that only this user can read,
// and returns its path. The caller removes it.
Result<std::string> create_private_file(const std::string& purpose);

}  // namespace kubus::cli
