// Reasons in a Node's conditions that a kubelet writes and the diagnosis reads.
#pragma once

namespace kubus::nodes {

// Of DiskPressure, while that is still false.
inline constexpr const char* kDiskNearlyFull = "KubeletDiskNearlyFull";

}  // namespace kubus::nodes
