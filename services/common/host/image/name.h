// Names of images. Pure.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

struct ImageName {
  std::string registry;    // "docker.io" if the name has none
  std::string repository;  // "library/web"
  std::string tag, digest;
};

// kInvalid: the name is malformed, with the reason.
Result<ImageName> parse_image(const std::string& name);
// Returns the name with registry and tag, or digest, as runtimes list it: "web" becomes
// "docker.io/library/web:latest". A malformed name stays as it is.
std::string full_name(const std::string& name);
// Returns a full name without its tag or digest.
std::string repository_of(const std::string& full_name);

// Keeps a kubus.io/v1 Image until the nodes that offer it have removed it.
constexpr const char* kImageFinalizer = "kubus.io/images";
// Returns the name of the kubus.io/v1 Image that describes the image with this full name.
std::string image_object_name(const std::string& full_name);

}  // namespace kubus::agents
