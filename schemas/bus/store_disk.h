// How the store reports a shortage of disk to the diagnosis.
#pragma once

namespace kubus::wire {

// The store keeps this annotation on the namespace kube-system while its disk is nearly full.
inline constexpr const char* kStoreDiskAnnotation = "kubus.io/store-disk";
// Its values: the history gives way; that isn't enough, so writes are refused.
inline constexpr const char *kStoreDiskLow = "low", *kStoreDiskFull = "full";

}  // namespace kubus::wire
