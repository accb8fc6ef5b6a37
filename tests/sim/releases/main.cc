// Compares the results of Guards with the truth about generated releases. tests/sim/README.md
// states the four properties.
#include <fmt/format.h>

#include <array>

#include "schemas/lib/options/program.h"
#include "services/common/kinds/guards/guards.h"
#include "tests/sim/releases/play.h"

namespace kubus::sim {
namespace {

enum Property : uint8_t { kApprovedServes, kHarmlessStays, kRevertRepairs, kLeaderIsIrrelevant };

struct ReleaseScore {
  int guards = 0, kept = 0, reverted = 0, unproven = 0;
  std::array<int, 4> violations{};  // by Property

  void add(const Played& played, const std::vector<Property>& violated) {
    for (const auto& [number, guard] : played.guards) {
      ++guards;
      kept += static_cast<int>(guard.state == guards::kKept);
      reverted += static_cast<int>(guard.state == guards::kReverted);
      unproven += static_cast<int>(guard.state == guards::kFailed);
    }
    for (Property property : violated) ++violations.at(property);
  }
  void print(std::string_view kind) const {
    fmt::print("{:<18}{:>7}{:>6}{:>9}{:>9}{:>5}\n", kind, guards, kept, reverted, unproven,
               fmt::join(violations, ""));
  }
};

std::vector<Property> violations_of(const ReleaseCase& one, const Played& played) {
  std::vector<Property> out;
  for (const auto& [number, guard] : played.guards) {
    const bool harms = one.versions[number].is_harmful() && !is_never_rolled_out(one, number);
    const bool leaves_fault = number + 1 == one.versions.size() && !played.last_good_serves;
    if (guard.state == guards::kKept && (harms || leaves_fault)) out.push_back(kApprovedServes);
    if (guard.state == guards::kReverted && !harms) out.push_back(kHarmlessStays);
    if (guard.state == guards::kReverted && leaves_fault) out.push_back(kRevertRepairs);
  }
  if (!one.leader_change) return out;
  ReleaseCase undisturbed = one;
  undisturbed.leader_change.reset();
  for (const auto& [number, guard] : play(undisturbed, false).guards) {
    const std::string& state = played.guards.at(number).state;
    if (state != guard.state && state != guards::kFailed && guard.state != guards::kFailed)
      out.push_back(kLeaderIsIrrelevant);
  }
  return out;
}

void print_case(const ReleaseCase& one, const Played& played,
                const std::vector<Property>& violated) {
  fmt::print("seed {}: {}\n", one.seed, describe(one));
  for (Property property : violated) fmt::print("  WRONG: property {}\n", property + 1);
  for (const auto& [number, guard] : played.guards)
    fmt::print("  {} after {} s: {}\n", guard.state, guard.seconds, guard.message);
  std::fflush(stdout);
}

int judge_releases(const OptionValues& options) {
  const bool single = options.given("seed");
  const int64_t first = options.number(single ? "seed" : "first");
  const int64_t count = single ? 1 : options.number("seeds");
  std::map<std::string, ReleaseScore> kinds;
  ReleaseScore all;
  bool failed = false;
  for (int64_t seed = first; seed < first + count; ++seed) {
    const ReleaseCase one = release_case(static_cast<uint64_t>(seed));
    if (!one.kind.starts_with(options.text("kind"))) continue;
    try {
      const Played played = play(one, single);
      const std::vector<Property> violated = violations_of(one, played);
      const int unproven_before = all.unproven;
      kinds[one.kind].add(played, violated);
      all.add(played, violated);
      failed |= !violated.empty();
      if (single || !violated.empty() || all.unproven > unproven_before)
        print_case(one, played, violated);
    } catch (const std::exception& error) {
      failed = true;
      fmt::print("seed {}: {}\n  WRONG: {}\n", seed, describe(one), error.what());
    }
  }
  fmt::print("kind               guards  kept reverted unproven   P1   P2   P3   P4\n");
  for (const auto& [kind, score] : kinds) score.print(kind);
  all.print("all");
  const bool evasive = count >= 100 && all.unproven * 100 > all.guards * 5;
  if (evasive) fmt::print("WRONG: more than 5 % are unproven\n");
  return failed || evasive ? 1 : 0;
}

}  // namespace
}  // namespace kubus::sim

int main(int argc, char** argv) {
  kubus::Program program{"kubus-release-judge", "Compares Guards' results with the truth."};
  kubus::Options& options = program.options;
  options.number("seeds", "N", "Number of seeds", 100).range(1, INT32_MAX);
  options.number("first", "SEED", "The first seed", 1).range(0, INT32_MAX);
  options.number("seed", "SEED", "Run only this seed, and print its events").range(0, INT32_MAX);
  options.text("kind", "NAME", "Skip the seeds of other kinds of releases");
  if (auto end = program.parse(argc, argv)) return *end;
  return kubus::sim::judge_releases(program.values());
}
