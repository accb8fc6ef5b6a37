// Lets the cluster run Releases while their clients, the leader and the power fail.
// tests/sim/README.md states the properties.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <stdexcept>

#include "bus/kit/feed.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/options/program.h"
#include "services/common/kinds/releases/releases.h"
#include "services/controllers/testing/process.h"
#include "services/history/releasing/state.h"
#include "services/history/undo/release_snapshots.h"
#include "services/store/subscriptions/rights.h"
#include "tests/sim/runs/client.h"

namespace kubus::sim {
namespace {

using releasing::Phase;
using std::chrono::milliseconds;
using std::chrono::seconds;
using store::testing::Got;

struct Try {
  Version version;
  int begins_at = 0, job_ticks = 0;  // a tick is half a second
  bool job_fails = false, loses_client = false;
  std::optional<int> cancelled_after = {};  // ticks from its submission

  boost::json::array staged = {};
  uint64_t planned_at = 0;
  std::optional<int> submitted_at = {};
  releasing::Progress progress = {};
  int job_starts = 0;
};

struct Tally {
  int releases = 0, refusals = 0, kills = 0, power_cuts = 0, later_tries = 0;
};

void demand(bool holds, const std::string& what) {
  if (!holds) throw std::runtime_error(what);
}

class RunJudge {
 public:
  RunJudge(uint64_t seed, Tally* tally) : world_(seed), random_(seed), tally_(*tally) {
    const int count = pick(2, 4);
    for (int number = 0, at = 0; number < count; ++number, at += pick(0, 1) * pick(0, 60)) {
      Try& one = tries_.emplace_back(Version{number, pick(0, 1) == 1}, at, pick(1, 30));
      one.job_fails = pick(0, 2) == 0;
      one.loses_client = pick(0, 9) == 0;
      if (pick(0, 5) == 0) one.cancelled_after = pick(0, 20);
    }
  }

  void run() {
    constexpr int kMaxTicks = 2000;
    set_up();
    auto is_over = [](const Try& one) {
      return one.loses_client ? !one.staged.empty() : one.progress.has_ended();
    };
    for (; !std::ranges::all_of(tries_, is_over); ++tick_) {
      const Try& open = *std::ranges::find_if_not(tries_, is_over);
      demand(tick_ < kMaxTicks, "a Release doesn't end: " + open.progress.message);
      for (Try& one : tries_) act_as_client(&one);
      act_as_node();
      pass_time();
    }
    check_ends();
    check_snapshots();
    world_.world.run_for(std::chrono::minutes(11));
    demand(stored("stagedmanifests").empty(), "staged manifests are left");
  }

 private:
  int pick(int least, int most) { return least + static_cast<int>(random_() % (most - least + 1)); }
  uint64_t revision() { return world_.store().state().committed().revision().value(); }
  std::vector<Object> stored(const char* resource) {
    return store::stored_objects(store::testing::kind(resource), "shop",
                                 world_.store().state().committed());
  }
  static void must(const Got& got) { demand(got.status.ok(), got.message()); }
  static int version_of(const Object& object) {
    return std::stoi(std::string(object.label("version").value_or("")));
  }

  void set_up() {
    world_.world.run_for(seconds(5));  // until the default roles exist
    must(world_.create("namespaces", "", R"({"metadata":{"name":"shop"}})"));
    must(world_.create("rolebindings", "shop", R"({"metadata":{"name":"bob"},
        "subjects":[{"kind":"User","name":"bob"}],"roleRef":{"kind":"ClusterRole","name":"edit"}})"));
    must(world_.create("persistentvolumes", "",
                       R"({"metadata":{"name":"data","labels":{"kubernetes.io/hostname":"n1"},
        "annotations":{"pv.kubernetes.io/provisioned-by":"kubus.io/local"}},"spec":{"capacity":{"storage":"1Gi"},
        "accessModes":["ReadWriteOnce"],"claimRef":{"namespace":"shop","name":"data"},
        "local":{"path":"/state/pool/volumes/data"},"nodeAffinity":{"required":{"nodeSelectorTerms":[
        {"matchExpressions":[{"key":"kubernetes.io/hostname","operator":"In","values":["n1"]}]}]}}}})"));
    must(world_.create(
        "persistentvolumeclaims", "shop",
        R"({"metadata":{"name":"data","annotations":{"pv.kubernetes.io/bind-completed":"yes"}},
        "spec":{"volumeName":"data","accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}})"));
    must(world_.patch("persistentvolumeclaims", "shop", "data", R"({"status":{"phase":"Bound"}})",
                      "status"));
    start_controllers();
    read_to_ = revision();
  }

  // ---- faults ----

  void start_controllers() {
    controllers_ = std::make_unique<controllers::testing::Process>(
        world_.host("controllers").ports(), world_.client_options("controllers"),
        std::vector<std::string_view>{"release", "guard", "job", "gc"});
  }

  void end_leader() {
    world_.host("controllers").set_connected(false);
    controllers_.reset();
    world_.host("controllers").set_connected(true);
    if (pick(0, 3) == 0) {
      ++tally_.power_cuts;
      world_.crash();
      world_.world.run_for(seconds(pick(0, 1) * pick(1, 1200)));
      world_.start();
    } else {
      ++tally_.kills;
    }
    world_.world.run_for(milliseconds(pick(0, 2000)));
    start_controllers();
  }

  // The leader can end right after each write, before it has the answer, or a moment later.
  void pass_time() {
    constexpr int kMaxFaults = 12;
    bool is_over = false;
    const auto tick =
        world_.host("node").ports().clock.after(milliseconds(500), [&] { is_over = true; });
    while (world_.world.run_until([&] { return is_over || revision() > read_to_; }) && !is_over) {
      read_events();
      if (faults_ == kMaxFaults || pick(0, 5) != 0) continue;
      ++faults_;
      world_.world.run_for(std::chrono::microseconds(pick(0, 1) * pick(0, 3000)));
      end_leader();
    }
  }

  // ---- clients and the node ----

  void act_as_client(Try* one) {
    const std::string name = release_name(one->version.number);
    if (one->submitted_at) {
      if (one->cancelled_after == tick_ - *one->submitted_at)
        (void)world_.patch("releases", "shop", name, R"({"spec":{"cancelled":true}})");
    } else if (one->staged.empty()) {
      if (tick_ < one->begins_at) return;
      one->planned_at = revision();
      const std::vector<Object> jobs = stored("jobs");
      one->staged = stage(world_, name,
                          plan_for(one->version, jobs.empty() ? "" : std::string(jobs[0].uid())));
    } else if (!one->loses_client && pick(0, 3) == 0) {
      const Got answer = submit(world_, name, std::exchange(one->staged, {}), one->planned_at);
      if (answer.code() != Code::kConflict) must(answer);
      ++(answer ? tally_.releases : tally_.refusals);
      if (answer) one->submitted_at = tick_;
      if (answer) order_.push_back(one);
    }
  }

  void act_as_node() {
    read_events();
    const std::string now =
        codec::format_time(world_.host("controllers").ports().clock.wall_seconds());
    for (const Object& snapshot : stored("localsnapshots")) {
      if (snapshot.field("status.phase") != "Pending" || pick(0, 1) == 0) continue;
      files_of_[std::string(snapshot.name())] = started_.size();
      must(world_.patch(
          "localsnapshots", "shop", snapshot.name(),
          fmt::format(
              R"({{"status":{{"phase":"Ready","time":"{}","volumes":[{{"claim":"data"}}]}}}})",
              now),
          "status", "kubelet:n1"));
    }
    for (const Object& pod : stored("pods")) {
      const Try& one = tries_.at(version_of(pod));
      const int age = pod_ticks_[std::string(pod.uid())]++;
      if (age != 0 && age != one.job_ticks) continue;
      const char* phase = age == 0 ? "Running" : one.job_fails ? "Failed" : "Succeeded";
      (void)world_.patch("pods", "shop", pod.name(),
                         fmt::format(R"({{"status":{{"phase":"{}"}}}})", phase), "status");
    }
  }

  // ---- properties ----

  void read_events() {
    while (read_to_ < revision()) {
      const Payload bytes =
          Payload::copy_of(world_.store().state().committed().event(Revision(++read_to_)).view());
      const auto event = kit::EventView::from(bytes, schema::builtin_registry());
      const Object object = event ? event->object().value_or(Object()) : Object();
      if (!object || (*event)->type() == wire::EventType::Deleted) continue;
      const std::string_view resource = event->builtin_resource();
      if (resource == "releases") note_release(object);
      if (resource == "jobs" && (*event)->type() == wire::EventType::Added) {
        demand(++tries_.at(version_of(object)).job_starts == 1, "a Job has started twice");
        demand(text_of((*event)->user()) == "bob", "a Job isn't its writer's");
        started_.push_back(version_of(object));
      }
      if (resource != "configmaps" || object.name() != "code") continue;
      demand(!started_.empty() && started_.back() == version_of(object) &&
                 !tries_.at(started_.back()).job_fails,
             "code was committed that doesn't belong to the last migration");
    }
  }

  void note_release(const Object& release) {
    for (Try& one : tries_) {
      if (release_name(one.version.number) == release.name())
        one.progress = releasing::progress_of(release);
    }
    auto runs = [](const Try& one) {
      return one.submitted_at && one.progress.phase == Phase::kRunning && !one.progress.yields;
    };
    demand(std::ranges::count_if(tries_, runs) <= 1, "two Releases are at work");
  }

  void check_ends() const {
    for (const Try* one : order_) {
      const releasing::Progress& end = one->progress;
      const bool is_right = one->job_fails ? end.reason == releasing::Reason::kNotReady
                                           : end.phase == Phase::kCompleted;
      // A later Guard of the same object takes over, and a slow deletion lets a later Release in.
      const bool has_yielded =
          one != order_.back() && (end.reason == releasing::Reason::kSuperseded ||
                                   end.reason == releasing::Reason::kGuardFailed);
      demand(
          is_right || has_yielded || (one->cancelled_after && end.phase == Phase::kCancelled),
          fmt::format("{} has ended wrongly: {}", release_name(one->version.number), end.message));
    }
  }

  // The files are described by the number of migrations that have started.
  void check_snapshots() {
    const std::vector<Object> all = stored("localsnapshots");
    std::optional<size_t> before_failures;
    size_t files = 0;
    for (const Try* one : order_) {
      if (one->job_starts == 0) continue;
      const auto own = std::ranges::find_if(all, [&](const Object& snapshot) {
        return undo::precedes_request(snapshot, "slow-" + release_name(one->version.number));
      });
      demand(own != all.end(), "a Job has run without a snapshot");
      const size_t returned = files_of_.at(std::string(undo::before_first_try(*own, all).name()));
      demand(returned == before_failures.value_or(files),
             fmt::format("the undo of {} returns to the files after {} migrations, not {}",
                         release_name(one->version.number), returned,
                         before_failures.value_or(files)));
      tally_.later_tries += static_cast<int>(before_failures.has_value());
      const bool has_committed =
          one->progress.phase == Phase::kCompleted || !one->progress.guard.empty();
      before_failures =
          has_committed ? std::nullopt : std::optional(before_failures.value_or(files));
      ++files;
    }
  }

  store::testing::StoreWorld world_;
  std::mt19937_64 random_;
  Tally& tally_;
  std::unique_ptr<controllers::testing::Process> controllers_;
  std::vector<Try> tries_;
  std::vector<const Try*> order_;           // as the store has admitted them
  std::vector<int> started_;                // the versions of the Jobs
  std::map<std::string, size_t> files_of_;  // by snapshot
  std::map<std::string, int> pod_ticks_;    // by uid
  uint64_t read_to_ = 0;
  int tick_ = 0, faults_ = 0;
};

int judge_runs(const OptionValues& options) {
  const int64_t first = options.number("first");
  Tally tally;
  int failures = 0;
  for (int64_t seed = first; seed < first + options.number("seeds"); ++seed) {
    try {
      RunJudge(static_cast<uint64_t>(seed), &tally).run();
    } catch (const std::exception& error) {
      ++failures;
      fmt::print("seed {}: WRONG: {}\n", seed, error.what());
    }
  }
  fmt::print(
      "{} Releases, {} of them after a failed try; {} refused submissions, {} ended leaders, "
      "{} power cuts; {} seeds wrong\n",
      tally.releases, tally.later_tries, tally.refusals, tally.kills, tally.power_cuts, failures);
  return failures == 0 ? 0 : 1;
}

}  // namespace
}  // namespace kubus::sim

int main(int argc, char** argv) {
  kubus::Program program{"kubus-run-judge",
                         "Checks that the cluster runs each Release to its end."};
  program.options.number("seeds", "N", "Number of seeds", 100).range(1, INT32_MAX);
  program.options.number("first", "SEED", "The first seed", 1).range(0, INT32_MAX);
  if (auto end = program.parse(argc, argv)) return *end;
  return kubus::sim::judge_runs(program.values());
}
