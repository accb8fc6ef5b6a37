// Which Pods fit the operating system of a node. Pure.
#pragma once

#include <string_view>

namespace kubus::core::v1 {
struct PodSpec;
}

namespace kubus::pods {

inline constexpr std::string_view kOsLabel = "kubernetes.io/os", kWindows = "windows";

// Whether the Pod names Windows in its nodeSelector or required node affinity, or names its node.
// Other Pods without spec.os are taken for Linux programs, and stay off Windows nodes.
bool accepts_windows(const core::v1::PodSpec& spec);
// `os`: the node's label. Selector and affinity must be checked, too.
bool fits_os(const core::v1::PodSpec& spec, std::string_view os);

}  // namespace kubus::pods
