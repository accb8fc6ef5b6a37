// How a node reports whether it measures the calls of its Pods.
#pragma once

#include <string_view>

#include "services/common/kinds/kept/query.h"

namespace kubus::kept {

// Of a Node: kCallsOn, kCallsOff, or the error that keeps its kubelet from measuring.
inline constexpr const char *kCallsAnnotation = "kubus.io/measure-calls", *kCallsOn = "on",
                            *kCallsOff = "off";

// Returns kUnavailable with the reason if the node doesn't measure.
Status check_measures_calls(const Object& node);

// Questions about calls and about requests share their form and their permissions.
inline bool is_about_traffic(std::string_view subresource) {
  return subresource == kCalls || is_about_requests(subresource);
}

}  // namespace kubus::kept
