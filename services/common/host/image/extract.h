// Copies the files of an image out of a containerd.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

// The id of an image, then its names. containerd doesn't know an image by its id if an import has
// moved an existing tag to it.
using ImageNames = std::vector<std::string>;

// Mounts the image read-only at `view` while `use` runs, and returns its
// result. Blocks; needs root.
Status with_image_at(const std::string& socket, const ImageNames& image, const std::string& view,
                     const std::function<Status()>& use);

// Creates `dir` with the files of the image, entirely or not at all; does
// nothing if `dir` exists. Uses `dir`.image and `dir`.part meanwhile. Blocks; needs root.
// kUnavailable: no containerd listens at `socket`.
Status extract_image(const std::string& socket, const ImageNames& image, const std::string& dir);

}  // namespace kubus::agents
