// Copies the files of an image out of a containerd.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

// Creates `dir` with the files of the image that has this name or id, entirely or not at all; does
// nothing if `dir` exists. Uses `dir`.image and `dir`.part meanwhile. Blocks; needs root.
// kUnavailable: no containerd listens at `socket`.
Status extract_image(const std::string& socket, const std::string& image, const std::string& dir);

}  // namespace kubus::agents
