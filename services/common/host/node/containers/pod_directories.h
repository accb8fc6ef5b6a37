// The names below a Pod's directory on its node. They are those of Kubernetes: backup agents find a
// volume at volumes/*/NAME.
#pragma once

namespace kubus::containers {

// Has the mounts of a Pod's claims of local volumes. Their files aren't the Pod's.
inline constexpr const char* kLocalVolumesDirectory = "kubernetes.io~local-volume";
inline constexpr const char* kNfsDirectory = "kubernetes.io~nfs";
inline constexpr const char* kCsiDirectory = "kubernetes.io~csi";

}  // namespace kubus::containers
