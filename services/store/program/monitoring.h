// The store's metrics for Prometheus.
#pragma once

#include <string>

#include "services/store/member/member.h"

namespace kubus::store {

// Sets them to the present figures.
void update_metrics(Store& store, const schema::Registry& kinds);
void update_metrics(const MemberStats& member);

}  // namespace kubus::store
