// Counts of requests, as wire::RequestFigures carries them. Pure.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace kubus::requests {

// Intervals start at multiples of this on all nodes.
inline constexpr int64_t kIntervalSeconds = 2;
// For this time nodes keep each interval, and after it each minute.
inline constexpr int64_t kRecentSeconds = 900;
// The upper bounds of the latencies' buckets. The last bucket has none.
inline constexpr std::array<uint64_t, 15> kBoundsMs = {
    1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000, 30000, 60000};
inline constexpr size_t kBuckets = kBoundsMs.size() + 1;
size_t bucket_of(uint64_t ms);

// schemas/bus/requests.fbs describes the members of the following types.
struct Tally {
  std::array<uint64_t, 5> statuses{};
  std::array<uint64_t, kBuckets> latencies{};
  uint64_t latency_sum_ms = 0, missing_pages = 0;
  uint16_t last_error = 0;

  void count(int status, uint64_t latency_ms);
  Tally& operator+=(const Tally& other);
  uint64_t total() const;
  uint64_t client_errors() const { return statuses[3]; }
  uint64_t errors() const { return statuses[4]; }
  uint64_t successes() const { return statuses[0] + statuses[1] + statuses[2]; }
  // Returns how many requests are in later buckets.
  uint64_t slower_than(size_t bucket) const;
  double mean_ms() const;
  // Estimates the latency that this share of the requests doesn't exceed; 0 without requests.
  double quantile_ms(double share) const;
  friend bool operator==(const Tally&, const Tally&) = default;
};

struct Place {
  std::string rule, service, pod;
  friend auto operator<=>(const Place&, const Place&) = default;
};

struct RouteName {
  std::string ns, resource, name;
  // Returns "ingress-shop", as kept::owner_name() does.
  std::string owner() const;
  friend auto operator<=>(const RouteName&, const RouteName&) = default;
};

struct Figures {
  RouteName route;
  std::string node;
  int64_t start = 0, seconds = 0;
  std::map<Place, Tally> rows;

  Tally sum() const;
  friend bool operator==(const Figures&, const Figures&) = default;
};

std::string encode(const Figures& figures);
// Returns nullopt for anything but a valid message.
std::optional<Figures> decode(std::string_view bytes);
// Files and byte streams have each message after its size. Reading ends at the first damaged one.
std::string record_of(const Figures& figures);
void each_record(std::string_view records, const std::function<void(Figures)>& take);

// Whether the row counts for a Service, a Pod or a workload, given as by kept::owner_name(). The
// Pods of a workload are known by their names.
bool counts_for(const Place& place, std::string_view owner);

// Return "41 %" or "0.1 %", and "25 ms" or "1.5 s".
std::string percent_text(double share);
std::string latency_text(double ms);
// Returns 0 if `all` is 0.
inline double share_of(uint64_t part, uint64_t all) {
  return all == 0 ? 0 : static_cast<double>(part) / static_cast<double>(all);
}

}  // namespace kubus::requests
