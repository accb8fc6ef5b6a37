#include "services/common/kinds/requests/figures.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <numeric>

#include "schemas/bus/requests_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/requests/records.h"

namespace kubus::requests {
namespace {

// Far above any real value, and low enough that no sum or time in nanoseconds overflows.
constexpr uint64_t kMaxCount = uint64_t{1} << 40;
constexpr int64_t kMaxStart = int64_t{1} << 32;

template <size_t N>
void read_counts(const flatbuffers::Vector<uint64_t>* from, std::array<uint64_t, N>* to) {
  if (from == nullptr) return;
  // The verifier doesn't check that the elements are aligned.
  std::memcpy(to->data(), from->Data(), std::min<size_t>(from->size(), N) * sizeof(uint64_t));
  for (uint64_t& count : *to) count = std::min(flatbuffers::EndianScalar(count), kMaxCount);
}

}  // namespace

size_t bucket_of(uint64_t ms) {
  return static_cast<size_t>(std::ranges::lower_bound(kBoundsMs, ms) - kBoundsMs.begin());
}

void Tally::count(int status, uint64_t latency_ms) {
  ++statuses[static_cast<size_t>(std::clamp(status / 100, 1, 5) - 1)];
  ++latencies[bucket_of(latency_ms)];
  latency_sum_ms += latency_ms;
  if (status >= 500) last_error = static_cast<uint16_t>(status);
}

Tally& Tally::operator+=(const Tally& other) {
  std::ranges::transform(statuses, other.statuses, statuses.begin(), std::plus());
  std::ranges::transform(latencies, other.latencies, latencies.begin(), std::plus());
  latency_sum_ms += other.latency_sum_ms;
  missing_pages += other.missing_pages;
  if (other.last_error != 0) last_error = other.last_error;
  return *this;
}

uint64_t Tally::total() const {
  return successes() + client_errors() + errors();
}

uint64_t Tally::slower_than(size_t bucket) const {
  return std::accumulate(latencies.begin() + bucket + 1, latencies.end(), uint64_t{0});
}

// As in Prometheus, the requests of a bucket count as spread evenly over it.
double Tally::mean_ms() const {
  return share_of(latency_sum_ms, total());
}

double Tally::quantile_ms(double share) const {
  double rank = share * static_cast<double>(total()), low = 0;
  for (size_t i = 0; i < kBoundsMs.size() && rank > 0; ++i) {
    auto count = static_cast<double>(latencies[i]), high = static_cast<double>(kBoundsMs[i]);
    if (rank <= count) return low + (high - low) * rank / count;
    rank -= count;
    low = high;
  }
  return low;
}

std::string RouteName::owner() const {
  if (resource.empty()) return name;
  if (resource == "nodes") return "node-" + name;
  return route_kind(resource).singular + "-" + name;
}

Tally Figures::sum() const {
  Tally out;
  for (const auto& [place, tally] : rows) out += tally;
  return out;
}

std::string encode(const Figures& figures) {
  flatbuffers::FlatBufferBuilder b;
  auto text = [&](const std::string& value) { return b.CreateSharedString(value); };
  std::vector<flatbuffers::Offset<wire::RequestRow>> rows;
  for (const auto& [place, t] : figures.rows) {
    size_t used = kBuckets;
    while (used > 0 && t.latencies[used - 1] == 0) --used;
    rows.push_back(wire::CreateRequestRow(b, text(place.rule), text(place.service), text(place.pod),
                                          b.CreateVector(t.statuses.data(), t.statuses.size()),
                                          b.CreateVector(t.latencies.data(), used),
                                          t.latency_sum_ms, t.missing_pages, t.last_error));
  }
  const RouteName& route = figures.route;
  b.Finish(wire::CreateRequestFigures(
      b, text(route.ns), text(route.resource), text(route.name), text(figures.node), figures.start,
      static_cast<uint32_t>(figures.seconds), b.CreateVector(rows)));
  return {b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize()};
}

std::optional<Figures> decode(std::string_view bytes) {
  constexpr size_t kMaxNameBytes = 512;
  std::vector<uint8_t> aligned(bytes.begin(), bytes.end());
  flatbuffers::Verifier verifier(aligned.data(), aligned.size());
  if (bytes.empty() || !verifier.VerifyBuffer<wire::RequestFigures>(nullptr)) return std::nullopt;
  const auto* all = flatbuffers::GetRoot<wire::RequestFigures>(aligned.data());
  if (all->start() < 0 || all->start() > kMaxStart) return std::nullopt;
  auto text = [&](const flatbuffers::String* s) {
    return std::string(text_of(s).substr(0, kMaxNameBytes));
  };
  Figures out{{text(all->namespace_()), text(all->resource()), text(all->name())},
              text(all->node()),
              all->start(),
              all->seconds(),
              {}};
  for (const wire::RequestRow* row : Elements(all->rows())) {
    Tally& tally = out.rows[{text(row->rule()), text(row->service()), text(row->pod())}];
    read_counts(row->statuses(), &tally.statuses);
    read_counts(row->latencies(), &tally.latencies);
    tally.latency_sum_ms = row->latency_sum_ms();
    tally.missing_pages = std::min(row->missing_pages(), tally.client_errors());
    tally.last_error = row->last_error();
  }
  return out;
}

std::string record_of(const Figures& figures) {
  return with_size(encode(figures));
}

void each_record(std::string_view records, const std::function<void(Figures)>& take) {
  while (auto figures = decode(take_record(&records))) take(*std::move(figures));
}

bool counts_for(const Place& place, std::string_view owner) {
  constexpr size_t kMaxGenerated = 63, kMaxPrefix = 58, kRandom = 5, kMinHash = 6;
  std::string_view kind = take_until(&owner, '-'), pod = place.pod;
  if (kind == "service") return place.service == owner;
  if (place.service.find('/') != std::string::npos) return false;  // in another namespace
  if (kind == "pod") return pod == owner;
  std::string prefix = fmt::format("{}-", owner).substr(0, kMaxPrefix);
  if (!pod.starts_with(prefix)) return false;
  // A Deployment's Pods are NAME-HASH-RANDOM, unless that is too long. Others are NAME-SUFFIX.
  // Generated parts have no vowels, which tells them from the rest of another workload's name.
  std::string_view rest = pod.substr(prefix.size());
  auto dashes = std::ranges::count(rest, '-');
  if (kind != "deployment") return dashes == 0;
  if (rest.find_first_of("aeiouy") != rest.npos || dashes > 1) return false;
  if (pod.size() == kMaxGenerated) return true;
  return dashes == 1 && rest.find('-') >= kMinHash && rest.size() - rest.find('-') == kRandom + 1;
}

std::string percent_text(double share) {
  double percent = 100 * share;
  if (percent > 0 && percent < 0.1) return "<0.1 %";
  bool exact = (percent > 0 && percent < 10) || (percent > 99 && percent < 100);
  return fmt::format("{:.{}f} %", percent, exact ? 1 : 0);
}

std::string latency_text(double ms) {
  return ms < 1000 ? fmt::format("{:.0f} ms", std::max(ms, 1.0))
                   : fmt::format("{:.2g} s", ms / 1000);
}

}  // namespace kubus::requests
