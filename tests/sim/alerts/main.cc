// Checks the whole conversation of a cluster with its people. tests/sim/README.md states the rules.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <set>
#include <vector>

#include "schemas/lib/options/program.h"
#include "tests/sim/alerts/rules.h"
#include "tests/sim/alerts/story.h"

namespace kubus::sim::alerts {
namespace {

int judge_alerts(const OptionValues& options) {
  const int64_t first = options.number("first");
  std::array<int, kRules> by_rule{};
  int wrong = 0;
  size_t posts = 0, seconds = 0;
  for (int64_t seed = first; seed < first + options.number("seeds"); ++seed) {
    Record record;
    std::vector<Violation> violations;
    try {
      play(static_cast<uint64_t>(seed), &record);
      violations = violations_in(record);
    } catch (const std::exception& error) {
      violations.push_back({.text = error.what()});
    }
    if (options.flag("trace")) fmt::print("{}\n", fmt::join(record.diary, "\n"));
    std::set<int> broken;
    for (const Violation& one : violations) {
      if (!broken.insert(one.rule).second) continue;
      fmt::print("seed {}: WRONG: rule {} at {}: {}\n", seed, one.rule, one.time, one.text);
      if (one.rule > 0) ++by_rule.at(one.rule - 1);
    }
    std::fflush(stdout);
    wrong += static_cast<int>(!violations.empty());
    posts += record.posts.size();
    seconds += record.seconds.size();
  }
  fmt::print("{} messages in {} simulated hours; {} seeds wrong, by rule: {}\n", posts,
             seconds / 3600, wrong, fmt::join(by_rule, ", "));
  return wrong == 0 ? 0 : 1;
}

}  // namespace
}  // namespace kubus::sim::alerts

int main(int argc, char** argv) {
  kubus::Program program{"kubus-alert-judge", "Compares a cluster's alerts with the truth."};
  program.options.number("seeds", "N", "Number of seeds", 100).range(1, INT32_MAX);
  program.options.number("first", "SEED", "The first seed", 1).range(0, INT32_MAX);
  program.options.flag("trace", "Prints what happens, and the messages");
  if (auto end = program.parse(argc, argv)) return *end;
  return kubus::sim::alerts::judge_alerts(program.values());
}
