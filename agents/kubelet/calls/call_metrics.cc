#include "agents/kubelet/calls/call_metrics.h"

#include "bus/metrics/registry.h"

namespace kubus::kubelet {
namespace {

auto& call_counters() {
  return prometheus::BuildCounter()
      .Name("kubus_call_events_total")
      .Help("Connections, answers and failures by calling workload and destination.")
      .Register(metrics::registry());
}

auto& call_histograms() {
  return prometheus::BuildHistogram()
      .Name("kubus_call_duration_seconds")
      .Help("Time until the first byte of the answer.")
      .Register(metrics::registry());
}

}  // namespace

void CallMetrics::add(const calls::Figures& figures) {
  // A pair takes about 4 KB of a scrape, which is one message on the bus.
  constexpr size_t kMaxPairs = 400;
  for (const auto& [place, tally] : figures.rows) {
    calls::Peer peer = place.peer;
    if (peer.type == calls::PeerType::kAddress) peer.type = calls::PeerType::kOthers;
    metrics::Labels labels{
        {"namespace", figures.ns}, {"workload", place.workload}, {"destination", peer.text()}};
    if (series_.size() >= kMaxPairs && !series_.contains(labels)) labels.clear();
    Series& series = series_[labels];
    if (series.latency == nullptr) {
      metrics::Histogram::BucketBoundaries seconds;
      for (uint64_t ms : requests::kBoundsMs) seconds.push_back(static_cast<double>(ms) / 1000);
      series.latency = &call_histograms().Add(labels, seconds);
      for (size_t i = 0; i < series.counters.size(); ++i) {
        labels["event"] = calls::kCounters[i].name;
        series.counters[i] = &call_counters().Add(labels);
      }
    }
    for (size_t i = 0; i < series.counters.size(); ++i)
      series.counters[i]->Increment(static_cast<double>(tally.*calls::kCounters[i].member));
    series.latency->ObserveMultiple({tally.latencies.begin(), tally.latencies.end()},
                                    static_cast<double>(tally.latency_sum_us) / 1e6);
    series.used_at = figures.start;
  }
}

void CallMetrics::drop_idle(int64_t since) {
  std::erase_if(series_, [since](const auto& entry) {
    if (entry.second.used_at >= since) return false;
    for (metrics::Counter* counter : entry.second.counters) call_counters().Remove(counter);
    call_histograms().Remove(entry.second.latency);
    return true;
  });
}

}  // namespace kubus::kubelet
