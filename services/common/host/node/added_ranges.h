// Pod ranges that were added to a running cluster: the names under which its components exchange
// them.
#pragma once

namespace kubus::agents {

// Annotation of the namespace kube-system: the ranges, as ip::parse_networks() takes them. The
// store checks each change. It repeats the value on each Node, so that its machine notices.
inline constexpr const char* kAddedRangesAnnotation = "kubus.io/added-pod-ranges";
// Annotation of a Node: its machine's networks in the same form, which no added range may overlap.
// Machines that can't use added ranges lack it.
inline constexpr const char* kNetworksAnnotation = "kubus.io/networks";
// Annotation of a new NodeCredential: the machine that joins can use added ranges.
inline constexpr const char* kUsesAddedRangesAnnotation = "kubus.io/uses-added-pod-ranges";

// The message of the condition Ready of a Node that waits for a range.
inline constexpr const char* kNoPodRange =
    "the node has no Pod range, because all are in use; add one with `kubus range add CIDR` on the "
    "control plane";

}  // namespace kubus::agents
