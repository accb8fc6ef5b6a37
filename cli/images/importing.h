// Imports images for all nodes of a cluster, for `image` and `compose`.
#pragma once

#include <string>
#include <vector>

#include "cli/command/session.h"

namespace kubus::cli {

// Returns the key of the Image object for an image's full name.
ObjectKey image_key(const std::string& full_name);

// kBadRequest: this machine has no containerd of the cluster.
Status check_can_import(const Layout& layout);
// Imports the images of an archive on this machine, and offers them to the other nodes.
Status import_archive(Session& session, const std::string& file);

}  // namespace kubus::cli
