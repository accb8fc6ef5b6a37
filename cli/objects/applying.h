// Server-side apply, for `apply` and `compose`.
#pragma once

#include <string>

#include "cli/command/session.h"
#include "cli/objects/manifests.h"

namespace kubus::cli {

struct ApplyOptions {
  std::string field_manager = "kubus";
  bool force = false;  // takes over fields that other managers own
  bool dry_run = false;
};

// Returns "created", "configured" or "unchanged".
Result<const char*> apply_manifest(Session& session, const Manifest& manifest,
                                   const ApplyOptions& options);

}  // namespace kubus::cli
