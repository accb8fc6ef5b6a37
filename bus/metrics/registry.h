// For metrics that metrics.h doesn't cover: those with other buckets, or that are removed again.
#pragma once

#include <prometheus/registry.h>

namespace kubus::metrics {

prometheus::Registry& registry();

}  // namespace kubus::metrics
