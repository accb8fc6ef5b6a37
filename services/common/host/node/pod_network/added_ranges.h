// Pod ranges that were added to a running cluster: the names under which its components exchange
// them.
#pragma once

namespace kubus::pod_network {

// Annotation of the namespace kube-system: the ranges, as ip::parse_networks() takes them. The
// store checks each change. It repeats the value on each Node, so that its machine notices.
inline constexpr const char* kAddedRangesAnnotation = "kubus.io/added-pod-ranges";
// Annotation of a Node: its machine's networks in the same form, which no added range may overlap.
inline constexpr const char* kNetworksAnnotation = "kubus.io/networks";
// Machines up to this release would neither route to an added range nor exempt it from
// masquerading.
inline constexpr const char* kLastReleaseWithOneRange = "0.1.0";

// The message of the condition Ready of a Node that waits for a range.
inline constexpr const char* kNoPodRange =
    "the node has no Pod range, because all are in use; add one with `kubus range add CIDR` on the "
    "control plane";

}  // namespace kubus::pod_network
