// Finds out whether the machines of Pods answer, without the applications noticing.
#pragma once

#include <chrono>
#include <set>
#include <vector>

#include "agents/ingress/routing/model.h"

namespace kubus::ingress {

// Begins a connection to each, and returns those that neither accept nor refuse it in that time.
// Blocks until all have answered.
std::set<Endpoint> silent_among(const std::vector<Endpoint>& endpoints,
                                std::chrono::milliseconds time);

}  // namespace kubus::ingress
