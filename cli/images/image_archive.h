// The images in an archive: an OCI layout or the output of `docker save`, plain or compressed.
#pragma once

#include <string>
#include <vector>

#include "cli/images/registry_client.h"
#include "cli/images/workspace.h"

namespace kubus::cli {

struct ArchivedImage {
  std::string name;  // "web:1"; the file's name stands in for a missing one
  ImageFiles files;
};

// Unpacks the archive into the workspace with the program tar, and returns an entry for each name.
// No entry refers to a file outside the archive. kBadRequest: it has no image.
Result<std::vector<ArchivedImage>> unpack_images(Workspace& workspace, const std::string& file);

// Returns the name without its registry, in this namespace. kBadRequest: the name is malformed.
Result<pushed::Reference> name_in_namespace(const std::string& name, const std::string& ns);

}  // namespace kubus::cli
