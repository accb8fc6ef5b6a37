#include "bus/metrics/scrape.h"

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <array>

#include "bus/metrics/metrics.h"
#include "bus/metrics/registry.h"
#include "schemas/bus/metrics_generated.h"
#include "schemas/lib/base/aligned_items.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"

namespace kubus::metrics {
namespace {

using flatbuffers::FlatBufferBuilder;
using flatbuffers::Offset;

// By wire::MetricType.
constexpr std::array kTypes{prometheus::MetricType::Counter, prometheus::MetricType::Gauge,
                            prometheus::MetricType::Histogram};

Offset<wire::MetricSeries> add_series(FlatBufferBuilder& b, const prometheus::ClientMetric& m) {
  std::vector<Offset<wire::MetricLabel>> labels;
  labels.reserve(m.label.size());
  for (const auto& label : m.label)
    labels.push_back(wire::CreateMetricLabel(b, b.CreateSharedString(label.name),
                                             b.CreateSharedString(label.value)));
  std::vector<wire::MetricBucket> buckets;
  buckets.reserve(m.histogram.bucket.size());
  for (const auto& one : m.histogram.bucket)
    buckets.emplace_back(one.upper_bound, one.cumulative_count);
  double value = m.counter.value + m.gauge.value + m.histogram.sample_sum;  // only one is set
  return wire::CreateMetricSeriesDirect(b, &labels, value, buckets.empty() ? nullptr : &buckets);
}

prometheus::ClientMetric read_series(const wire::MetricSeries& series) {
  prometheus::ClientMetric out;
  for (const wire::MetricLabel* label : Elements(series.labels()))
    out.label.push_back({string_of(label->name()), string_of(label->value())});
  out.counter.value = out.gauge.value = out.histogram.sample_sum = series.value();
  for (const wire::MetricBucket* bucket : Elements(series.buckets())) {
    out.histogram.bucket.push_back({bucket->cumulative_count(), bucket->upper_bound()});
    out.histogram.sample_count = bucket->cumulative_count();
  }
  return out;
}

// Series share their labels and each bucket repeats them, so a node's small message could stand
// for a huge text.
bool has_bounded_text(const wire::Metrics& all) {
  constexpr size_t kMaxBytes = 32 << 20, kBytesPerWord = 16;
  size_t bytes = 0;
  for (const wire::MetricFamily* family : Elements(all.families())) {
    size_t name = kBytesPerWord + text_of(family->name()).size();
    bytes += name + text_of(family->help()).size();
    for (const wire::MetricSeries* series : Elements(family->series())) {
      size_t line = name;
      for (const wire::MetricLabel* label : Elements(series->labels()))
        line += kBytesPerWord + text_of(label->name()).size() + text_of(label->value()).size();
      bytes += line * (1 + flatbuffers::VectorLength(series->buckets()));
      if (bytes > kMaxBytes) return false;
    }
  }
  return bytes <= kMaxBytes;
}

}  // namespace

Buffer scrape_request() {
  FlatBufferBuilder b;
  b.Finish(wire::CreateScrape(b));
  return {b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize()};
}

Buffer scrape_answer(ByteView request) {
  if (request.empty()) {
    std::string all = text();
    return {all.begin(), all.end()};
  }
  FlatBufferBuilder b;
  std::vector<Offset<wire::MetricFamily>> families;
  for (const prometheus::MetricFamily& family : collect()) {
    std::vector<Offset<wire::MetricSeries>> series;
    series.reserve(family.metric.size());
    for (const prometheus::ClientMetric& one : family.metric) series.push_back(add_series(b, one));
    auto type =
        static_cast<wire::MetricType>(std::ranges::find(kTypes, family.type) - kTypes.begin());
    families.push_back(
        wire::CreateMetricFamilyDirect(b, family.name.c_str(), family.help.c_str(), type, &series));
  }
  b.Finish(wire::CreateMetricsDirect(b, &families));
  return {b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize()};
}

std::string scraped_text(ByteView answer) {
  // A FlatBuffer starts with a multiple of four.
  if (answer.empty() || answer[0] == '#') return std::string(as_text(answer));
  Buffer aligned(answer.begin(), answer.end());
  if (!flatbuffers::Verifier(aligned.data(), aligned.size()).VerifyBuffer<wire::Metrics>())
    return "";
  const auto& all = *flatbuffers::GetRoot<wire::Metrics>(aligned.data());
  if (!has_bounded_text(all)) return "";
  std::vector<prometheus::MetricFamily> families;
  for (const wire::MetricFamily* family : Elements(all.families())) {
    auto type = static_cast<size_t>(family->type());
    if (type >= kTypes.size()) continue;
    families.push_back({string_of(family->name()), string_of(family->help()), kTypes[type], {}});
    for (const wire::MetricSeries* series : Elements(family->series())) {
      if (!has_aligned_items(series->buckets(), aligned.data())) return "";
      families.back().metric.push_back(read_series(*series));
    }
  }
  return prometheus::TextSerializer().Serialize(families);
}

}  // namespace kubus::metrics
