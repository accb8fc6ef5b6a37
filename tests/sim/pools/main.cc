// Plays seeded sequences on real pools. README.md states the four properties.
#include <fmt/format.h>

#include <array>

#include "schemas/lib/options/program.h"
#include "tests/sim/pools/disks.h"
#include "tests/sim/pools/play.h"

namespace kubus::sim::pools {
namespace {

void print_seed(int64_t seed, const Played& played, bool with_steps) {
  fmt::print("seed {}:\n", seed);
  for (const auto& [property, how] : played.violations)
    fmt::print("  WRONG: property {}: {}\n", property, how);
  if (!played.failure.empty()) fmt::print("  WRONG: {}\n", played.failure);
  if (!with_steps) return;
  for (const std::string& line : played.lines) fmt::print("{}\n", line);
}

// A product that refused all of these would violate no property.
bool has_made_each_step(const std::map<std::string, int>& counts) {
  bool out = true;
  for (const char* step : {"rewrite", "release", "snapshot Ready", "revert", "undo", "switch",
                           "failover", "forced failover", "older machine", "older pool"}) {
    if (counts.contains(step)) continue;
    fmt::print("WRONG: no step has ended as \"{}\"\n", step);
    out = false;
  }
  return out;
}

int judge_pools(const OptionValues& options) {
  constexpr int kSkipped = 77, kSeedsForEachStep = 50;
  if (const Status s = enter_own_mounts(); !s) {
    fmt::print("skipped: {}\n", s.error().message);
    return kSkipped;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  const bool single = options.given("seed");
  const int64_t first = options.number(single ? "seed" : "first");
  const int64_t count = single ? 1 : options.number("seeds");
  std::map<std::string, int> counts;
  std::array<int, 4> violations{};
  int failed = 0;
  for (int64_t seed = first; seed < first + count; ++seed) {
    const Played played = play(seed, static_cast<int>(options.number("steps")), single);
    for (const auto& [outcome, times] : played.counts) counts[outcome] += times;
    for (const auto& [property, how] : played.violations) ++violations.at(property - 1);
    if (played.violations.empty() && played.failure.empty()) continue;
    ++failed;
    print_seed(seed, played, !single);
  }
  for (const auto& [outcome, times] : counts) fmt::print("{:7} {}\n", times, outcome);
  fmt::print("{} of {} seeds have failed; by property: {}\n", failed, count,
             fmt::join(violations, ", "));
  const bool is_thorough = count < kSeedsForEachStep || has_made_each_step(counts);
  return failed == 0 && is_thorough ? 0 : 1;
}

}  // namespace
}  // namespace kubus::sim::pools

int main(int argc, char** argv) {
  kubus::Program program{"kubus-pool-judge", "Checks that snapshots and standbys destroy no data."};
  kubus::Options& options = program.options;
  options.number("seeds", "N", "Number of seeds", 10).range(1, INT32_MAX);
  options.number("first", "SEED", "The first seed", 1).range(0, INT32_MAX);
  options.number("seed", "SEED", "Run only this seed, and print its events").range(0, INT32_MAX);
  options.number("steps", "N", "Steps of each seed", 12).range(1, 1000);
  if (auto end = program.parse(argc, argv)) return *end;
  return kubus::sim::pools::judge_pools(program.values());
}
