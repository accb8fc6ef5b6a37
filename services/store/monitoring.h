// The store's metrics for Prometheus.
#pragma once

#include <string>

#include "services/store/store.h"

namespace kubus::store {

// Sets them to the present figures. `cluster_ca`: PEM, or "".
void update_metrics(Store& store, const schema::Registry& kinds, const std::string& cluster_ca);

}  // namespace kubus::store
