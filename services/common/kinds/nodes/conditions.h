// What a kubelet writes about its node's resources, and the diagnosis reads. Never change a value:
// stored records have them.
#pragma once

namespace kubus::nodes {

// Reasons of DiskPressure, while that is false.
inline constexpr const char* kDiskNearlyFull = "KubeletDiskNearlyFull";
inline constexpr const char* kVolumeDiskNearlyFull = "KubeletVolumeDiskNearlyFull";
// A condition that a Node has only while it is true, and its reasons.
inline constexpr const char* kPoolCondition = "PoolProblem";
inline constexpr const char* kPoolNearlyFull = "KubeletPoolNearlyFull";
inline constexpr const char* kPoolUnusable = "KubeletPoolUnusable";
// One of these begins the message of kPoolNearlyFull.
inline constexpr const char* kPoolUsedTo = "the use of its pool has reached ";
inline constexpr const char* kPoolSetAside = "set-aside files take a fifth of its pool: ";
// The reason of a pressure condition that is still true, although the shortage has ended.
inline constexpr const char* kShortageEnded = "KubeletShortageEnded";
// Begins the message of such a condition.
inline constexpr const char* kRoomAgain = "there is room again after ";
// In the message of DiskPressure, before NAMESPACE/NAME of each claim that fills the disk.
inline constexpr const char* kClaimNamed = "the claim ";
// In the status of a Pod, before the mount point of a claim's disk.
inline constexpr const char* kDiskNotMounted = "its disk isn't mounted at ";

}  // namespace kubus::nodes
