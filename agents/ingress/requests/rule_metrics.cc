#include "agents/ingress/requests/rule_metrics.h"

#include <fmt/format.h>

#include "bus/metrics/registry.h"

namespace kubus::ingress {
namespace {

auto& request_counters() {
  return prometheus::BuildCounter()
      .Name("kubus_ingress_requests_total")
      .Help("Requests by rule and class of status.")
      .Register(metrics::registry());
}

auto& latency_histograms() {
  return prometheus::BuildHistogram()
      .Name("kubus_ingress_request_duration_seconds")
      .Help("Time until the headers of the response.")
      .Register(metrics::registry());
}

}  // namespace

void RuleMetrics::add(const requests::Figures& figures) {
  // A rule takes about 4 KB of a scrape, which is one message on the bus.
  constexpr size_t kMaxRules = 500;
  for (const auto& [place, tally] : figures.rows) {
    Key key{figures.route, place.rule};
    if (series_.size() >= kMaxRules && !series_.contains(key)) key = {};
    const auto& [route, rule] = key;
    Series& series = series_[key];
    if (series.latency == nullptr) {
      metrics::Labels labels{{"namespace", route.ns},
                             {"resource", route.resource},
                             {"name", route.name},
                             {"rule", rule}};
      metrics::Histogram::BucketBoundaries seconds;
      for (uint64_t ms : requests::kBoundsMs) seconds.push_back(static_cast<double>(ms) / 1000);
      series.latency = &latency_histograms().Add(labels, seconds);
      for (size_t i = 0; i < series.by_status.size(); ++i) {
        labels["status"] = fmt::format("{}xx", i + 1);
        series.by_status[i] = &request_counters().Add(labels);
      }
    }
    for (size_t i = 0; i < series.by_status.size(); ++i)
      series.by_status[i]->Increment(static_cast<double>(tally.statuses[i]));
    series.latency->ObserveMultiple({tally.latencies.begin(), tally.latencies.end()},
                                    static_cast<double>(tally.latency_sum_ms) / 1000);
  }
}

void RuleMetrics::keep_only(const std::function<bool(const Key&)>& exists) {
  std::erase_if(series_, [&](const auto& entry) {
    if (exists(entry.first) || entry.first == Key()) return false;
    for (metrics::Counter* counter : entry.second.by_status) request_counters().Remove(counter);
    latency_histograms().Remove(entry.second.latency);
    return true;
  });
}

}  // namespace kubus::ingress
