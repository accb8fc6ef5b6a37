// The credentials for images in pull secrets, and messages of failed pulls. Pure.
#pragma once

#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "services/common/host/image/name.h"

namespace kubus::kubelet {

using agents::full_name;
using agents::ImageName;
using agents::parse_image;

// Whether the image was imported on this node: it has no registry's digest. Nothing is newer.
inline bool is_imported(const Image& image) {
  return image.digests.empty();
}

// Returns the credentials for this image in Secrets of the types kubernetes.io/dockerconfigjson and
// dockercfg, the most specific first. Skips malformed Secrets.
std::vector<Credentials> credentials_for(const ImageName& image,
                                         const std::vector<Object>& secrets);

// Returns the credentials to try in a pull, in order: those for the registry's `mirrors`, then
// those for the registry; each time the Pod's before the node's. `node_file` is in the format of
// Docker's config.json. The Pod's credentials for the registry go to any host, all others only to
// their own. Unless the Pod has such, the last entry is empty.
std::vector<Credentials> credentials_to_try(const ImageName& image,
                                            const std::vector<Object>& secrets,
                                            const std::string& node_file,
                                            const std::vector<std::string>& mirrors);

// Whether the runtime's message of a failed pull says that the image wasn't found.
bool is_image_missing(const std::string& words);

// Returns a message with cause and remedy of a failed pull. `words`: the runtime's message;
// `tried`: the number of credentials that were tried; `absent`: pull secrets that don't exist;
// `has_secrets`: some do; `mirrors`: as above.
std::string pull_failure(const std::string& image, const std::string& words, size_t tried,
                         const std::vector<std::string>& absent, bool has_secrets = false,
                         const std::vector<std::string>& mirrors = {});

}  // namespace kubus::kubelet
