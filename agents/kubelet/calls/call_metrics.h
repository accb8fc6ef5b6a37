// The calls from each workload to each destination, for Prometheus. All addresses of a workload
// share one destination. Beyond 400 pairs, the others share the series whose labels are empty.
#pragma once

#include <array>
#include <map>

#include "bus/metrics/metrics.h"
#include "services/common/kinds/calls/figures.h"

namespace kubus::kubelet {

class CallMetrics {
 public:
  void add(const calls::Figures& figures);
  // Removes the series without a call since that time, in Unix seconds.
  void drop_idle(int64_t since);

 private:
  struct Series {
    std::array<metrics::Counter*, calls::kCounters.size()> counters{};
    metrics::Histogram* latency = nullptr;
    int64_t used_at = 0;
  };
  std::map<metrics::Labels, Series> series_;
};

}  // namespace kubus::kubelet
