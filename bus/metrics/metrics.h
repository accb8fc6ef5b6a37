// The metrics of this process, for Prometheus. Components only write them, so they stay
// deterministic; those that share a process share the metrics. For any thread.
#pragma once

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>

#include <chrono>
#include <map>
#include <string>
#include <string_view>

#include "bus/subjects.h"

namespace kubus::metrics {

using prometheus::Counter;
using prometheus::Gauge;
using prometheus::Histogram;
// Values must come from a small set: each combination stays in memory.
using Labels = std::map<std::string, std::string>;

// These return the same metric for the same name and labels, until the process ends. The search
// takes a microsecond: keep the result on busy paths.
Counter& counter(const char* name, const char* help, const Labels& labels = {});
Gauge& gauge(const char* name, const char* help, const Labels& labels = {});
// Has buckets from half a millisecond to a minute.
Histogram& durations(const char* name, const char* help, const Labels& labels = {});

inline void observe(Histogram& histogram, std::chrono::duration<double> took) {
  histogram.Observe(took.count());
}
// For what is counted elsewhere.
inline void raise_to(Counter& counter, double total) {
  counter.Increment(total - counter.Value());
}

// Returns all metrics in Prometheus' text format, with the present use of processor and memory.
std::string text();
// On which an actor answers a scrape (scrape.h).
inline bus::Subject subject_of(const bus::Subjects& subjects, std::string_view actor) {
  return subjects.stats("metrics", actor);
}

}  // namespace kubus::metrics
