// Measurements in the formats of Kubernetes' kubelet. Pure.
#pragma once

#include <string>

#include "agents/kubelet/probes/prober.h"
#include "agents/kubelet/web/snapshot.h"
#include "agents/kubelet/web/volume_meter.h"

namespace kubus::kubelet {

// /metrics/cadvisor and /metrics/resource, in Prometheus' text format.
std::string cadvisor_metrics(const NodeSnapshot& node);
std::string resource_metrics(const NodeSnapshot& node);
// /metrics/probes, and the part of /metrics about volumes.
std::string probe_metrics(const std::vector<PodSnapshot>& pods, const Prober& prober);
std::string volume_metrics(const VolumeUses& volumes);
// /stats/summary, as JSON.
std::string stats_summary(const NodeSnapshot& node);

}  // namespace kubus::kubelet
