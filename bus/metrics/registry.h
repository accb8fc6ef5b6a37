// For metrics that metrics.h doesn't cover: those with other buckets, or that are removed again.
#pragma once

#include <prometheus/registry.h>

namespace kubus::metrics {

prometheus::Registry& registry();

// Returns all metrics, with the present use of processor and memory.
std::vector<prometheus::MetricFamily> collect();

}  // namespace kubus::metrics
