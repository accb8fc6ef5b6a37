#include "bus/metrics/metrics.h"

#include <prometheus/text_serializer.h>
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "bus/metrics/registry.h"

namespace kubus::metrics {
namespace {

double seconds_of(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

void measure_process() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  raise_to(counter("process_cpu_seconds_total", "Processor time in user and system mode."),
           seconds_of(usage.ru_utime) + seconds_of(usage.ru_stime));
  double mapped = 0, resident = 0;
  std::ifstream("/proc/self/statm") >> mapped >> resident;
  gauge("process_resident_memory_bytes", "Resident memory, with mapped files.")
      .Set(resident * ::getpagesize());
  std::error_code ignored;
  std::filesystem::directory_iterator open("/proc/self/fd", ignored);
  gauge("process_open_fds", "Open file descriptors.")
      .Set(static_cast<double>(std::distance(open, {})));
  gauge("process_max_fds", "Limit of open file descriptors.")
      .Set(static_cast<double>(::sysconf(_SC_OPEN_MAX)));
}

}  // namespace

// Never destroyed: threads may count while the process ends.
prometheus::Registry& registry() {
  static auto* const all = new prometheus::Registry();
  return *all;
}

Counter& counter(const char* name, const char* help, const Labels& labels) {
  return prometheus::BuildCounter().Name(name).Help(help).Register(registry()).Add(labels);
}

Gauge& gauge(const char* name, const char* help, const Labels& labels) {
  return prometheus::BuildGauge().Name(name).Help(help).Register(registry()).Add(labels);
}

Histogram& durations(const char* name, const char* help, const Labels& labels) {
  Histogram::BucketBoundaries seconds{0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1,
                                      0.25,   0.5,   1,      2.5,   5,    10,    30,   60};
  return prometheus::BuildHistogram()
      .Name(name)
      .Help(help)
      .Register(registry())
      .Add(labels, seconds);
}

std::vector<prometheus::MetricFamily> collect() {
  measure_process();
  return registry().Collect();
}

std::string text() {
  return prometheus::TextSerializer().Serialize(collect());
}

}  // namespace kubus::metrics
