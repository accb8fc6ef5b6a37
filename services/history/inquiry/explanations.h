// Explains the state of an object in words: why a container ended, what an Event reports. Pure.
#pragma once

#include <string>
#include <vector>

#include "bus/kit/feed.h"

namespace kubus::inquiry {

// Returns lines about Pods (the state of each container with exit code, reason and message, and why
// it is unscheduled), Events (reason and message), and unhealthy Deployments and nodes.
std::vector<std::string> explanations_of(const kit::EventView& event);

// The same for an object as JSON.
std::vector<std::string> explanations_of(std::string_view resource,
                                         const boost::json::value& object);

}  // namespace kubus::inquiry
