// kubus-sim: runs scenarios with seeds, says what does not hold, and tells a seed's story.
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

#include "schemas/lib/base/testing/source_path.h"
#include "schemas/lib/options/program.h"
#include "tests/sim/run.h"

using namespace kubus;

namespace {

struct Totals {
  size_t seeds = 0, failed = 0, events = 0, acknowledged = 0, operations = 0;
  double simulated_s = 0;
  std::map<std::string, size_t> faults;
};

// What a worker tells of one seed, a line of it: "seed failed simulated events acknowledged
// operations kind=count…".
std::string line_of(uint64_t seed, const sim::Outcome& o) {
  std::ostringstream out;
  out << seed << " " << !o.problems.empty() << " " << o.simulated_s << " " << o.events << " "
      << o.acknowledged << " " << o.operations;
  for (const auto& [kind, n] : o.faults) {
    std::string name = kind;
    std::replace(name.begin(), name.end(), ' ', '_');
    out << " " << name << "=" << n;
  }
  out << "\n";
  return out.str();
}

void add(const std::string& line, Totals* totals) {
  std::istringstream in(line);
  uint64_t seed = 0;
  bool failed = false;
  double simulated = 0;
  size_t events = 0, acknowledged = 0, operations = 0;
  in >> seed >> failed >> simulated >> events >> acknowledged >> operations;
  ++totals->seeds;
  totals->failed += failed;
  totals->simulated_s += simulated;
  totals->events += events;
  totals->acknowledged += acknowledged;
  totals->operations += operations;
  for (std::string word; in >> word;) {
    size_t eq = word.find('=');
    totals->faults[word.substr(0, eq)] += std::stoul(word.substr(eq + 1));
  }
}

void tell_failure(const sim::Scenario& scenario, uint64_t seed, const sim::Outcome& outcome) {
  std::ostringstream out;
  out << "FAILED " << scenario.name << " seed " << seed << "\n";
  for (const auto& p : outcome.problems) out << "  " << p << "\n";
  out << "  again: tests/sim/run --scenario " << scenario.name << " --seed " << seed
      << " --trace\n";
  std::string text = out.str();
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
}

// Seeds first, first + step, … below `end`, in this process; each one's line goes to `to`.
void work(const sim::Scenario& scenario, uint64_t first, uint64_t end, uint64_t step, int to) {
  for (uint64_t seed = first; seed < end; seed += step) {
    std::string begin = "begin " + std::to_string(seed) + "\n";
    if (::write(to, begin.data(), begin.size()) < 0) return;
    sim::Outcome outcome = sim::run(scenario, seed, {});
    if (!outcome.problems.empty()) tell_failure(scenario, seed, outcome);
    std::string line = line_of(seed, outcome);
    if (::write(to, line.data(), line.size()) < 0) return;
  }
}

// One worker process after another over the seeds of one job: a crash costs its seed alone.
struct Job {
  uint64_t next, end, step;
  pid_t pid = 0;
  int from = -1;           // what its worker tells; -1: there is none any more
  std::string text = {};   // of that, a line that is not whole yet
  bool under_way = false;  // in the midst of the seed `next`
};

void launch(const sim::Scenario& scenario, Job* job) {
  int ends[2];
  if (::pipe(ends) != 0) throw std::runtime_error("pipe");
  std::fflush(stdout);
  job->pid = ::fork();
  if (job->pid == 0) {
    ::close(ends[0]);
    work(scenario, job->next, job->end, job->step, ends[1]);
    std::fflush(stdout);
    ::_exit(0);
  }
  ::close(ends[1]);
  job->from = ends[0];
}

void take(const std::string& line, Job* job, Totals* totals) {
  job->under_way = line.starts_with("begin ");
  if (job->under_way) {
    job->next = std::stoull(line.substr(6));
  } else {
    add(line, totals);
  }
}

// Takes what the worker has told by now; false: it has ended.
bool hear(Job* job, Totals* totals) {
  std::array<char, 4096> bytes;
  ssize_t got = ::read(job->from, bytes.data(), bytes.size());
  if (got < 0 && errno == EINTR) return true;
  if (got <= 0) {
    ::close(std::exchange(job->from, -1));
    ::waitpid(job->pid, nullptr, 0);
    return false;
  }
  job->text.append(bytes.data(), static_cast<size_t>(got));
  size_t from = 0;
  for (size_t end; (end = job->text.find('\n', from)) != std::string::npos; from = end + 1)
    take(job->text.substr(from, end - from), job, totals);
  job->text.erase(0, from);
  return true;
}

// A worker that ended in the midst of a seed crashed: another goes on behind that.
void replace_crashed(const sim::Scenario& scenario, Job* job, Totals* totals) {
  if (!std::exchange(job->under_way, false)) return;
  std::printf("FAILED %s seed %llu: the program crashed\n", scenario.name.c_str(),
              static_cast<unsigned long long>(job->next));
  ++totals->seeds;
  ++totals->failed;
  job->text.clear();
  job->next += job->step;
  if (job->next < job->end) launch(scenario, job);
}

// All workers are heard as they speak: one whose pipe is full would stand still.
Totals run_seeds(const sim::Scenario& scenario, uint64_t first, uint64_t count, uint64_t jobs) {
  Totals totals;
  std::vector<Job> all;
  for (uint64_t j = 0; j < jobs; ++j) all.push_back({first + j, first + count, jobs});
  for (Job& job : all) launch(scenario, &job);
  auto at_work = [](const Job& job) { return job.from >= 0; };
  while (std::any_of(all.begin(), all.end(), at_work)) {
    std::vector<pollfd> ends;
    for (const Job& job : all) ends.push_back({job.from, POLLIN, 0});  // -1 is passed over
    if (::poll(ends.data(), ends.size(), -1) < 0) continue;
    for (size_t i = 0; i < all.size(); ++i) {
      if (ends[i].revents != 0 && !hear(&all[i], &totals))
        replace_crashed(scenario, &all[i], &totals);
    }
  }
  return totals;
}

Result<sim::Scenario> load(const std::filesystem::path& path) {
  std::ifstream in(path);
  if (!in) return Error(Code::kNotFound, "there is no scenario " + path.string());
  std::string text(std::istreambuf_iterator<char>(in), {});
  auto out = sim::parse_scenario(path.stem().string(), text);
  if (!out) return Error(Code::kBadRequest, path.string() + ": " + out.error().message);
  return out;
}

int tell_one(const sim::Scenario& scenario, uint64_t seed, bool story, bool messages) {
  sim::RunOptions options;
  options.messages = messages;
  options.fingerprint = true;
  if (story)
    options.print = [](std::string_view line) {
      std::fwrite(line.data(), 1, line.size(), stdout);
      std::fputc('\n', stdout);
    };
  auto began = std::chrono::steady_clock::now();
  sim::Outcome outcome = sim::run(scenario, seed, options);
  double took = std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
  if (!outcome.problems.empty()) tell_failure(scenario, seed, outcome);
  std::printf("%s seed %llu: %s; %zu events, fingerprint %016llx\n", scenario.name.c_str(),
              static_cast<unsigned long long>(seed), outcome.problems.empty() ? "holds" : "FAILED",
              outcome.events, static_cast<unsigned long long>(outcome.fingerprint));
  std::fprintf(stderr, "%.0f simulated seconds in %.2f s\n", outcome.simulated_s, took);
  return outcome.problems.empty() ? 0 : 1;
}

int tell_many(const sim::Scenario& scenario, uint64_t first, uint64_t count, uint64_t jobs) {
  auto began = std::chrono::steady_clock::now();
  Totals t = run_seeds(scenario, first, count, jobs);
  double took = std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
  std::printf(
      "%s: %zu seeds, %zu failed; %.1f s, %.0f seeds/min; %.0f simulated s, %.0f per second\n",
      scenario.name.c_str(), t.seeds, t.failed, took, 60 * static_cast<double>(t.seeds) / took,
      t.simulated_s, t.simulated_s / took);
  std::printf("  %zu events, %zu acknowledged writes, %zu register operations\n", t.events,
              t.acknowledged, t.operations);
  for (const auto& [kind, n] : t.faults) std::printf("  %-24s %zu\n", kind.c_str(), n);
  return t.failed == 0 ? 0 : 1;
}

// "kubelet-n1" writes as "kubelet:n1", "scheduler-0" as "scheduler".
int run_sieve(const sim::Scenario& scenario, const std::string& process, uint64_t step) {
  size_t dash = process.find('-');
  std::string actor = process.substr(0, dash);
  if (actor == "kubelet" && dash != process.npos) actor += ":" + process.substr(dash + 1);
  return sim::sieve(scenario, process, actor, step, 1) ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  Program program("kubus-sim", "Runs the whole cluster in a seeded simulator");
  Options& options = program.options;
  options.text("scenario", "NAME", "Name of a scenario, or its file", "mixed");
  options.number("seed", "N", "Run this seed only").range(0, INT64_MAX);
  options.number("first", "N", "First of several seeds", 1).range(0, INT64_MAX);
  options.number("seeds", "N", "Number of seeds", 100).range(0, INT64_MAX);
  options.number("jobs", "N", "Number of processes", 2).range(1, INT64_MAX);
  options.text("sieve", "PROCESS",
               "Kill this process after each of its writes, then freeze its view after each, then "
               "hide each event from it");
  options.number("step", "N", "With --sieve: test every Nth of them", 1).range(1, INT64_MAX);
  options.flag("trace", "With --seed: print what happens");
  options.flag("messages", "With --seed: print what happens and every message on the bus");
  if (auto end = program.parse(argc, argv)) return *end;
  const OptionValues& given = program.values();
  auto number = [&](const char* option) { return static_cast<uint64_t>(given.number(option)); };
  std::filesystem::path path = given.text("scenario");
  if (!path.has_extension()) path = source_path("tests/sim/scenarios/") + path.string() + ".sim";
  auto scenario = load(path);
  if (!scenario) return program.fail(scenario.error(), 2);
  bool messages = given.flag("messages"), story = messages || given.flag("trace");
  if (given.has("sieve")) return run_sieve(*scenario, given.text("sieve"), number("step"));
  if (given.has("seed")) return tell_one(*scenario, number("seed"), story, messages);
  return tell_many(*scenario, number("first"), number("seeds"), number("jobs"));
}
