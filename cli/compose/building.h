// Builds the images of services with docker, podman or buildah, and imports them.
#pragma once

#include <string>

#include "cli/command/session.h"
#include "cli/compose/translate.h"

namespace kubus::cli::compose {

struct BuildOptions {
  std::string builder;  // "": the first one that works
  bool always = false;  // also images that were imported already
};

// kUnavailable: an image can only be built, and there is no builder. kBadRequest has the output of
// a build that failed.
Status build_images(Session& session, const std::vector<Build>& builds,
                    const BuildOptions& options);

// Returns the digest of an imported image; "": it wasn't imported.
std::string imported_digest(Session& session, const std::string& image);

}  // namespace kubus::cli::compose
