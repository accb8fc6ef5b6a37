// Volumes of type hostPath.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

// Where manifests expect a kubelet's directory.
inline constexpr const char* kUsualKubeletDir = "/var/lib/kubelet";

// Returns the path on the node for one that a Pod or a plugin names. kUsualKubeletDir, and the
// directories for Pods and plugins in it, stand for those in `state_dir`.
std::string on_node(const std::string& path, const std::string& state_dir);

// Returns the path if what is there has the type; "" : any. Types that end with OrCreate create it.
// kInvalid: it is something else, or missing.
Result<std::string> host_path(const std::string& path, const std::string& type);

}  // namespace kubus::kubelet
