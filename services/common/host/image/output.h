// The pure parts of what is done through `ctr`.
#pragma once

#include <string>
#include <vector>

#include "services/common/host/image/image.h"

namespace kubus::agents {

// Returns the images that `ctr images import` names in its output.
std::vector<NamedImage> read_imported(const std::string& output);
// Returns why an import has failed, as one line without ctr's log and progress.
std::string read_refusal(const std::string& output);
// Returns the images in the table that `ctr images list` prints.
std::vector<NamedImage> read_listed(const std::string& output);
// Returns the names to remove to remove the image: its tag and, if that is its last one, also the
// names that containerd has derived from it.
std::vector<std::string> names_of(const std::vector<NamedImage>& all, const std::string& tag);

}  // namespace kubus::agents
