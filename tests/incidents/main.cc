#include <fmt/format.h>

#include <filesystem>
#include <set>

#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/options/program.h"
#include "services/common/host/os/files.h"
#include "tests/incidents/foresight.h"
#include "tests/incidents/guarded.h"
#include "tests/incidents/trial.h"

namespace kubus::incidents {
namespace {

constexpr std::array kGrades{"true", "unknown", "incomplete", "wrong", "unstaged"};

json::object read_yaml(const std::string& path) {
  auto documents = codec::parse_yaml(must(read_file(path)));
  if (!documents) throw StepFailed(path + ": " + documents.error().message);
  const codec::Document& first = documents->at(0);
  if (!first.problems.empty()) throw StepFailed(path + ": " + first.problems[0].message);
  return first.value.as_object();
}

json::object read_table(const std::string& folder, const std::string& only) {
  json::object out;
  using Files = std::filesystem::directory_iterator;
  for (const auto& file : std::set<std::filesystem::path>(Files(folder), Files())) {
    for (const auto& row : read_yaml(file)) {
      std::string name(row.key());
      bool chosen = RE2::FullMatch(name, only) || RE2::FullMatch(file.stem().string(), only);
      if (chosen && !out.emplace(name, row.value()).second)
        throw StepFailed("two incidents are called " + name);
    }
  }
  if (out.empty()) throw StepFailed("no incident matches " + only);
  return out;
}

uint64_t seed_of(std::string_view name, int64_t number) {
  auto seed = static_cast<uint64_t>(number);
  for (char letter : name) seed = seed * 31 + static_cast<uint64_t>(letter);
  return seed;
}

// A variation may make the cause unknown, and nothing worse.
int judge_variations(const OptionValues& options, const json::object& common,
                     const json::object& table) {
  json::object choices = read_yaml(options.text("folder") + "/variations.yaml");
  int64_t first = options.number("seed"), end = first + options.number("variations");
  std::array<int, kGrades.size()> counts{};
  int ran = 0, failed = 0;
  for (const auto& row : table) {
    std::string name(row.key());
    for (int64_t seed = first; seed < end; ++seed, ++ran) {
      Setup setup = varied({common, row.value().as_object(), seed_of(name, seed)}, choices);
      Verdict verdict = try_incident(setup, false, options.flag("verbose"));
      auto grade = static_cast<size_t>(verdict.grade);
      ++counts[grade];
      bool fails = verdict.grade > Grade::kUnknown;
      failed += fails ? 1 : 0;
      if (!fails && !options.flag("answers") && table.size() > 1) continue;
      fmt::print("{}, seed {}: {}. {}\n{}\n{}\n", name, seed, kGrades[grade], verdict.complaint,
                 setup.description, verdict.answer);
      std::fflush(stdout);
    }
  }
  fmt::print("{} variations of {} incidents:", ran, table.size());
  for (size_t i = 0; i < counts.size(); ++i) fmt::print(" {} {},", counts[i], kGrades[i]);
  fmt::print(" {} failed\n", failed);
  const int64_t limit = options.number("max-unknown");
  if (100 * counts[static_cast<size_t>(Grade::kUnknown)] > limit * ran) {
    fmt::print("More than {} % of the answers are unknown.\n", limit);
    return 1;
  }
  return failed == 0 ? 0 : 1;
}

int judge(const OptionValues& options) {
  json::object common = read_yaml(options.text("folder") + "/common.yaml");
  json::object table = read_table(options.text("folder") + "/table", options.text("only"));
  if (options.flag("foresee")) return foresee(common, table);
  if (options.flag("guard")) return judge_guards(common, table, options.flag("verbose")), 0;
  if (options.given("variations")) return judge_variations(options, common, table);
  auto first = static_cast<int>(options.number("round"));
  int64_t end = first + (options.given("round") ? 1 : options.number("rounds"));
  std::array<int, kGrades.size()> counts{};
  int failed = 0, blameless = 0;
  for (const auto& row : table) {
    std::string name(row.key());
    const json::object& incident = row.value().as_object();
    Grade worst = Grade::kTrue;
    for (int round = first; round < end; ++round) {
      Verdict verdict = try_incident({common, incident, round == 0 ? 0 : seed_of(name, round)},
                                     round == 1, options.flag("verbose"));
      bool marked = std::ranges::count(array_in(incident, "unknown"), json::value(round)) > 0;
      bool fails = verdict.grade != (marked ? Grade::kUnknown : Grade::kTrue);
      if (fails && verdict.grade == Grade::kTrue) verdict.complaint = "remove its mark `unknown`";
      failed += fails ? 1 : 0;
      if (fails || options.flag("answers") || table.size() == 1) {
        fmt::print("{}, round {}: {}. {}\n{}\n", name, round,
                   kGrades[static_cast<size_t>(verdict.grade)], verdict.complaint, verdict.answer);
        std::fflush(stdout);
      }
      worst = std::max(worst, verdict.grade);
    }
    ++counts[static_cast<size_t>(worst)];
    blameless += incident.contains("cause") ? 0 : 1;
  }
  fmt::print("{} incidents, {} without a culprit:", table.size(), blameless);
  for (size_t i = 0; i < counts.size(); ++i) fmt::print(" {} {},", counts[i], kGrades[i]);
  fmt::print(" {} failed rounds\n", failed);
  return failed == 0 ? 0 : 1;
}

}  // namespace
}  // namespace kubus::incidents

int main(int argc, char** argv) {
  kubus::Program program{"kubus-incidents", "Stages incidents, and judges the answers of `why`."};
  kubus::Options& options = program.options;
  options.text("only", "PATTERN", "Names of incidents, or of files of the table", ".*");
  options.number("rounds", "N", "Runs of each incident; the first has no harmless changes", 3)
      .range(1, 10'000);
  options.number("round", "N", "Run only this round").range(0, 10'000);
  options.number("variations", "N", "Run this many variations of each incident instead")
      .range(0, 10'000);
  options.number("seed", "N", "The seed of the first variation", 1).range(1, 1'000'000);
  options.number("max-unknown", "PERCENT", "Fail if more variations have an unknown cause", 100)
      .range(0, 100);
  options.flag("guard", "Put the culprit's writes under Guards, and print what they revert");
  options.flag("foresee", "Plan the culprit's writes, and print what the plans foresee");
  options.flag("answers", "Also print the true answers");
  options.flag("verbose", "Print each write, and the answer as JSON");
  options.text("folder", "DIR", "Where common.yaml and table/ are", "tests/incidents");
  if (auto end = program.parse(argc, argv)) return *end;
  try {
    return kubus::incidents::judge(program.values());
  } catch (const std::exception& error) {
    fmt::print(stderr, "kubus-incidents: {}\n", error.what());
    return 2;
  }
}
