// A seeded day of a route on which nothing is wrong, for tests and for the benchmark.
#pragma once

#include <cmath>
#include <numbers>
#include <random>

#include "services/common/kinds/requests/detector.h"

namespace kubus::requests::testing {

// The route has from 0.2 to 3,000 requests a second at noon, and a fiftieth of that at night. Half
// of the routes have a steady share of errors, from 0.1 % to 40 %. Each day has about 20 scanners,
// 50 slow downloads, 200 WebSockets, 10 single failures and 5 rollouts.
class HarmlessDay {
 public:
  explicit HarmlessDay(uint64_t seed) : random_(seed) {}

  // Returns how many alarms a Detector without a past raises.
  int count_alarms() {
    Detector detector;
    int alarms = 0;
    bool open = false;
    auto first = static_cast<int64_t>(random_() % kDay);
    for (int64_t now = first; now < first + kDay; now += kIntervalSeconds) {
      Tally tally = interval(now);
      if (tally.total() == 0) continue;
      detector.add(now, {{"rule", tally}}, true);
      bool was_open = std::exchange(open, detector.alarm().has_value());
      alarms += open && !was_open ? 1 : 0;
    }
    return alarms;
  }

 private:
  static constexpr int64_t kDay = 86'400;

  // Each factor of ten is equally likely.
  double between(double low, double high) {
    return low * std::pow(high / low, std::uniform_real_distribution()(random_));
  }
  bool happens(uint64_t times_a_day) { return random_() % (kDay / kIntervalSeconds) < times_a_day; }
  uint64_t arrivals(double rate) {
    return std::poisson_distribution<uint64_t>(rate * kIntervalSeconds)(random_);
  }
  uint64_t some(uint64_t of, double share) {
    return std::binomial_distribution<uint64_t>(of, std::min(share, 1.0))(random_);
  }

  Tally interval(int64_t now) {
    // A rollout replaces a Pod each 10 s. The old one drops the requests that it is working on,
    // and the new one is several times slower for its first 10 s.
    if (happens(5) && now >= rollout_end_) rollout_end_ = now + 10 * pods_;
    double of_pod = now < rollout_end_ ? 1 / static_cast<double>(pods_) : 0;
    double dropped =
        (rollout_end_ - now) % 10 == 0 ? of_pod * latency_ms_ / 1000 / kIntervalSeconds : 0;
    uint64_t all = arrivals(
        rate_ * (0.51 + 0.49 * std::sin(2 * std::numbers::pi * static_cast<double>(now) / kDay)));
    Tally out;
    out.statuses[4] = some(all, error_share_ + dropped);
    // Users also ask for things that they have just deleted.
    out.statuses[3] = out.missing_pages = some(all - out.statuses[4], 0.002);
    out.statuses[1] = all - out.statuses[3] - out.statuses[4];
    size_t bucket = bucket_of(static_cast<uint64_t>(latency_ms_));
    all -= out.latencies[bucket + 3] = some(all, 0.01 + of_pod);
    all -= out.latencies[bucket + 1] = some(all, 0.2);
    out.latencies[bucket] = all;

    if (happens(20)) {
      scanner_end_ = now + static_cast<int64_t>(between(10, 1800));
      scanner_rate_ = between(1, 200);
    }
    uint64_t scans = now < scanner_end_ ? arrivals(scanner_rate_) : 0;
    out.statuses[3] += scans;
    out.latencies[0] += scans;
    if (happens(50)) out.count(200, 50'000);
    if (happens(200)) out.count(101, 5);
    if (happens(10)) out.count(500, 5);
    return out;
  }

  std::mt19937_64 random_;
  double rate_ = between(0.2, 3000), latency_ms_ = between(2, 500);
  double error_share_ = random_() % 2 == 0 ? 0 : between(0.001, 0.4);
  int64_t pods_ = static_cast<int64_t>(between(1, 20));
  int64_t rollout_end_ = 0, scanner_end_ = 0;
  double scanner_rate_ = 1;
};

}  // namespace kubus::requests::testing
