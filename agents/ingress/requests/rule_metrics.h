// The requests of each rule for Prometheus. A rule's series end with the rule. Beyond 500 rules,
// the others share the series whose labels are empty.
#pragma once

#include <array>
#include <map>

#include "bus/metrics/metrics.h"
#include "services/common/kinds/requests/figures.h"

namespace kubus::ingress {

class RuleMetrics {
 public:
  using Key = std::pair<requests::RouteName, std::string>;

  void add(const requests::Figures& figures);
  void keep_only(const std::function<bool(const Key&)>& exists);

 private:
  struct Series {
    std::array<metrics::Counter*, 5> by_status{};
    metrics::Histogram* latency = nullptr;
  };
  std::map<Key, Series> series_;
};

}  // namespace kubus::ingress
