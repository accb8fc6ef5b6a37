// Reads Helm's record of a release. The record has the values of Secrets, so no error quotes it.
#pragma once

#include <optional>
#include <string>

#include "schemas/lib/base/result.h"
#include "services/history/inquiry/source.h"

namespace kubus::cli {

struct HelmRelease {
  std::string manifest;      // the rendered objects, without hooks
  bool server_side = false;  // Helm 4 has written it with server-side apply, and goes on to do so
};

// Returns the version that `helm upgrade` starts from; nullopt if it would be an install.
// kBadRequest: the name is invalid. kConflict: Helm is at work on the release, or was interrupted.
// kForbidden: the reader may not list the Secrets of the namespace. kInvalid: see below.
Result<std::optional<HelmRelease>> read_helm_release(inquiry::Source& source, const std::string& ns,
                                                     const std::string& name);

// `record`: JSON, compressed with gzip, in base64. Returns nullopt if it is malformed or too large.
std::optional<HelmRelease> decode_helm_release(std::string_view record);

}  // namespace kubus::cli
