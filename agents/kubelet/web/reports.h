// A snapshot in the formats of Kubernetes' kubelet. Pure.
#pragma once

#include <string>

#include "agents/kubelet/web/snapshot.h"

namespace kubus::kubelet {

// /metrics/cadvisor and /metrics/resource, in Prometheus' text format.
std::string cadvisor_metrics(const NodeSnapshot& node);
std::string resource_metrics(const NodeSnapshot& node);
// /stats/summary, as JSON.
std::string stats_summary(const NodeSnapshot& node);

}  // namespace kubus::kubelet
