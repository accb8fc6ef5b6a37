// Plans a random change, makes it, and compares the Problems that open with the plan.
#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <ctime>

#include "schemas/lib/options/program.h"
#include "tests/sim/plan/inventor.h"

namespace kubus::sim {
namespace {

struct Score {
  int refused = 0, opened = 0, said_would = 0, said_may = 0, may_opened = 0;
  int of_images = 0, seeds_with_may = 0, missed = 0, invented = 0, other_errors = 0,
      failed_seeds = 0;
  double planning_seconds = 0;
};

double processor_seconds() {
  return static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
}

// Returns what is wrong with the answer.
std::vector<std::string> compare(const plan::Answer& answer, const Outcome& outcome, Score* score) {
  std::vector<std::string> out;
  auto complain = [&](int* counter, std::string text) {
    ++*counter;
    out.push_back(std::move(text));
  };
  if (outcome.refused != (answer.verdict == plan::Verdict::kRefused))
    complain(&score->other_errors, outcome.refused ? "it was refused" : "it wasn't refused");
  score->refused += outcome.refused ? 1 : 0;
  score->opened += static_cast<int>(outcome.opened.size());
  std::map<std::string, std::string> unnamed = outcome.opened;
  bool may_block = false, would_block = false, says_may = false;
  for (const plan::Consequence& c : answer.consequences) {
    std::string subject = fmt::format("{}/{}/{}", c.object.kind, c.object.ns, c.object.name);
    may_block = may_block || c.type == "DrainBlocked";
    would_block = would_block || (c.type == "DrainBlocked" && c.certain);
    if (c.type == "ProblemEnds" && c.certain && !outcome.ended.contains(subject))
      complain(&score->other_errors, fmt::format("the Problem of {} didn't end", subject));
    if (c.type != "ProblemOpens") continue;
    bool opened = unnamed.erase(subject) > 0;
    ++(c.certain ? score->said_would : score->said_may);
    says_may = says_may || !c.certain;
    score->may_opened += opened && !c.certain ? 1 : 0;
    if (c.certain && !opened)
      complain(&score->invented, fmt::format("{} got no Problem ({})", subject, c.reason));
  }
  score->seeds_with_may += says_may ? 1 : 0;
  // An image that no Pod has tried to pull is beyond a plan, which says so.
  score->of_images += static_cast<int>(
      std::erase_if(unnamed, [](const auto& entry) { return entry.second == "ImageUnavailable"; }));
  for (const auto& [subject, reason] : unnamed)
    complain(&score->missed, fmt::format("it missed the Problem of {} ({})", subject, reason));
  if (outcome.drain_blocked ? !may_block : would_block)
    complain(&score->other_errors, outcome.drain_blocked ? "the drain stopped" : "the drain ended");
  return out;
}

void judge_seed(uint64_t seed, bool verbose, Score* score) {
  Inventor inventor(seed);
  Site site(seed, inventor.nodes(), inventor.quiet());
  for (const Operations& operations : inventor.setup()) {
    Status written = site.write(operations);
    site.cluster.world.run_for(std::chrono::seconds(1));
    if (!verbose) continue;
    fmt::print("{} {}\n", written ? "given" : "refused: " + written.error().message,
               boost::json::serialize(plan::question_json({.operations = operations})));
  }
  site.rest();
  plan::Question question = inventor.change();
  double start = processor_seconds();
  auto answer = site.plan(question);
  score->planning_seconds += processor_seconds() - start;
  if (!answer) throw std::runtime_error(answer.error().message);
  site.traces = verbose;
  std::vector<std::string> complaints = compare(*answer, site.make(question), score);
  if (verbose) {
    fmt::print("change {}\n{}", boost::json::serialize(plan::question_json(question)),
               plan::answer_text(*answer, false));
  }
  if (complaints.empty()) return;
  ++score->failed_seeds;
  fmt::print("seed {}: {}\n", seed, fmt::join(complaints, "; "));
}

int judge(const OptionValues& options) {
  bool single = options.given("seed");
  int64_t first = options.number(single ? "seed" : "first");
  int64_t count = single ? 1 : options.number("seeds");
  Score s;
  for (int64_t seed = first; seed < first + count; ++seed) {
    try {
      judge_seed(static_cast<uint64_t>(seed), single, &s);
    } catch (const std::exception& error) {
      ++s.failed_seeds;
      fmt::print("seed {}: {}\n", seed, error.what());
    }
    std::fflush(stdout);
  }
  fmt::print("{} seeds, {} of them refused, {} failed. {} Problems opened.\n", count, s.refused,
             s.failed_seeds, s.opened);
  fmt::print("The plans said \"would\" of {}, and \"may\" of {} in {} seeds, of which {} opened.\n",
             s.said_would, s.said_may, s.seeds_with_may, s.may_opened);
  fmt::print("Missed: {}. Named in vain: {}. Wrong about a refusal, a drain or an end: {}.\n",
             s.missed, s.invented, s.other_errors);
  fmt::print("Not foreseeable, because no Pod had tried the image: {}.\n", s.of_images);
  fmt::print("Processor time for a seed: {:.2f} s, of which {:.2f} s for the plan.\n",
             processor_seconds() / static_cast<double>(count),
             s.planning_seconds / static_cast<double>(count));
  return s.failed_seeds == 0 ? 0 : 1;
}

}  // namespace
}  // namespace kubus::sim

int main(int argc, char** argv) {
  kubus::Program program{"kubus-plan-judge", "Compares plans with what the changes then do."};
  kubus::Options& options = program.options;
  options.number("seeds", "N", "Number of seeds", 20).range(1, INT32_MAX);
  options.number("first", "SEED", "The first seed", 1).range(0, INT32_MAX);
  options.number("seed", "SEED", "Run only this seed, and print its objects, events and plan")
      .range(0, INT32_MAX);
  if (auto end = program.parse(argc, argv)) return *end;
  return kubus::sim::judge(program.values());
}
