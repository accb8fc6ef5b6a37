// A run notes its Pod's own resources beside its container's, so that a change of them resizes it.
// A run without that note is updated in place, and never restarted for them. Pure.
#pragma once

#include "agents/kubelet/pods/resize.h"

namespace kubus::kubelet {

// Their key in such a note and in Grants. No container can have this name.
inline constexpr const char* kPodLevel = "Pod";

// Adds them, if there are any, to a result of resources_text().
std::string with_pod_level(const Object& pod, const std::string& text);
std::string without_pod_level(const std::string& text);

}  // namespace kubus::kubelet
