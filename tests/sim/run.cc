#include "tests/sim/run.h"

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/store/store.h"
#include "tests/sim/checkers/api_watcher.h"
#include "tests/sim/checkers/batch_rules.h"
#include "tests/sim/checkers/bridge_rules.h"
#include "tests/sim/checkers/checkers.h"
#include "tests/sim/checkers/service_rules.h"
#include "tests/sim/cluster/members.h"
#include "tests/sim/faults/injector.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

// FNV-1a hash of lines.
struct Fingerprint {
  uint64_t value = 14695981039346656037ULL;
  void add(std::string_view line) {
    for (char c : line) value = (value ^ static_cast<unsigned char>(c)) * 1099511628211ULL;
  }
};

class Run {
 public:
  Run(const Scenario& scenario, uint64_t seed, const RunOptions& options)
      : scenario_(scenario),
        cluster_(seed, scenario.cluster),
        story_([this] { return cluster_.world.now_ns(); }, options.print),
        history_([this] { return cluster_.world.now_ns(); }),
        chronicle_(cluster_, story_),
        pods_(chronicle_, story_),
        jobs_(chronicle_, story_),
        cron_jobs_(cluster_, chronicle_, story_),
        daemon_sets_(chronicle_, story_),
        runtime_(cluster_, chronicle_, story_),
        services_(cluster_, chronicle_, story_),
        followers_(cluster_, chronicle_, story_),
        bridge_(cluster_, chronicle_, story_),
        past_(chronicle_, cluster_),
        stage_{cluster_, chronicle_, story_, acknowledged_, history_, past_},
        injector_(cluster_, story_) {
    watch_replica_sets(chronicle_, story_);
    if (scenario_.cluster.gateways > 0)
      watcher_ = std::make_unique<ApiWatcher>(cluster_, chronicle_, story_, "/api/v1/pods",
                                              schema::builtin_kind("", "pods"));
    if (!options.sieve.process.empty()) watch_one(options.sieve);
    if (!options.fingerprint && !options.print) return;
    cluster_.world.on_trace([this, messages = options.messages](std::string_view line) {
      print_.add(line);
      if (messages || line.find(" logs ") != line.npos)
        story_.log("", line.substr(line.find(' ') + 1));
    });
  }

  Outcome whole() {
    begin();
    if (story_.wrongs() == 0) trouble();
    if (story_.wrongs() == 0) end();
    Outcome out;
    out.problems = story_.problems();
    out.simulated_s = static_cast<double>(cluster_.world.now_ns()) / 1e9;
    out.faults = injector_.counts();
    for (const auto& [kind, n] : cluster_.world.counts()) out.faults["bus " + kind] += n;
    for (const auto& [what, n] : story_.counts()) out.faults["checked " + what] += n;
    out.events = chronicle_.events().size();
    out.acknowledged = acknowledged_.count();
    out.operations = history_.operations().size();
    out.fingerprint = print_.value;
    out.summary = summary();
    out.sieve_writes = sieve_writes_;
    out.sieve_events = sieve_events_;
    return out;
  }

 private:
  // Counts the writes and events of a process, and injects the sieve's fault.
  void watch_one(const Sieve& sieve) {
    chronicle_.listen([this, sieve](const kit::EventView& event, const Object&) {
      if (resting_ || text_of(event->actor()) != sieve.actor || ++sieve_writes_ != sieve.at) return;
      if (sieve.pattern == Sieve::Pattern::kStale)
        stale_until_ = cluster_.world.now_ns() + std::chrono::nanoseconds(seconds(15)).count();
      if (sieve.pattern != Sieve::Pattern::kCrash) return;
      Process& process = cluster_.process(sieve.process);
      auto& clock = cluster_.outside("sieve").ports().clock;
      sieve_timer_ = clock.after({}, [this, &process, &clock] {
        process.kill();
        sieve_timer_ = clock.after(seconds(1), [&process] { process.start(); });
      });
    });
    cluster_.world.faults().lose = [this, sieve](const std::string&, const std::string& to,
                                                 const std::string& subject) {
      if (resting_ || to != sieve.process) return false;
      bool event = subject.find(".event.") != subject.npos;
      if (event && ++sieve_events_ == sieve.at && sieve.pattern == Sieve::Pattern::kMissed)
        return true;
      return (event || subject.find(".head.") != subject.npos) &&
             cluster_.world.now_ns() < stale_until_;
    };
  }

  // Returns the numbers of objects, such as "configmaps 3, pods 4, ", without those that depend on
  // chance.
  std::string summary() const {
    std::map<std::string, size_t> counts;
    for (const auto& [key, object] : chronicle_.state()) ++counts[key.kind->resource];
    for (const char* chancy : {"events", "leases", "replicasets"}) counts.erase(chancy);
    std::string out;
    for (const auto& [name, n] : counts) out += name + " " + std::to_string(n) + ", ";
    return out;
  }

  void begin() {
    story_.log("scenario", scenario_.name);
    cluster_.start();
    if (!settles(minutes(2), [this] { return nodes_ready() ? "" : "nodes are not ready"; })) return;
    for (const Step& step : scenario_.setup) users_.push_back(make_setup(stage_, step));
    cluster_.world.run_for(seconds(1));
    settles(minutes(2), [this] { return unsettled(chronicle_); });
    while (story_.wrongs() == 0 && std::ranges::any_of(users_, &User::delays_faults)) pass_second();
  }

  // Runs users and faults. Checks the invariants each second.
  void trouble() {
    for (const Step& step : scenario_.workload) {
      for (auto& user : make_users(stage_, step)) users_.push_back(std::move(user));
    }
    for (const Step& step : scenario_.expectations) {
      if (step.word == "endpoints") services_.expect_within(step.duration("within", seconds(3)));
    }
    injector_.begin(scenario_.faults);
    for (auto left = scenario_.safety; left.count() > 0 && story_.wrongs() == 0; left -= seconds(1))
      pass_second();
    services_.expect_within(std::nullopt);  // healing restarts the bus
    injector_.heal();
    for (auto& user : users_) user->stop();
  }

  void end() {
    bool over = settles(scenario_.converge, [this]() -> std::string {
      store::Store* store = cluster_.store();
      if (!store || chronicle_.position() < store->state().committed().revision())
        return "the observer is behind";
      for (const auto& user : users_) {
        if (!user->idle()) return "users still wait for replies";
      }
      if (std::string why = unsettled(chronicle_); !why.empty()) return why;
      if (watcher_ && !watcher_->current()) return "a watch through the gateway is behind";
      if (cluster_.members() && !cluster_.members()->complete()) return "a member is missing";
      if (!bridge_.current()) return "targets of the bridge are behind";
      return followers_.current() ? "" : "followers are behind";
    });
    if (!over) return;
    // From now on, only timers may cause changes.
    for (int i = 0; i < 10; ++i) pass_second();
    if (std::string why = unsettled(chronicle_); !why.empty())
      story_.wrong("convergence", "it was idle, and then " + why);
    check_reads(cluster_, chronicle_, past_, story_);
    // Leases are still renewed: compares everything at a moment without a pending renewal.
    if (!cluster_.world.run_until([this] { return level(); }, seconds(60)))
      story_.wrong("convergence", "followers never catch up with the store");
    followers_.check_end();
    if (watcher_) watcher_->check_end();
    bridge_.check_end();
    jobs_.check_end();
    cron_jobs_.check_end();
    daemon_sets_.check_end();
    runtime_.check_end();
    services_.check_end();
    acknowledged_.check_end(chronicle_, story_);
    history_.check(chronicle_, story_);
    for (auto& user : users_) user->check_end();
    check_replay(cluster_, chronicle_, past_, story_);
    resting_ = true;
    // A feed that has lost both the last event of a lane and its head asks again within a minute.
    if (stale_until_ != 0) cluster_.world.run_for(minutes(1));
    if (checks_rest()) check_rest(cluster_, chronicle_, story_);
    expect();
  }

  bool checks_rest() {
    const auto step = std::ranges::find(scenario_.expectations, "rest", &Step::word);
    if (step == scenario_.expectations.end()) return true;
    const int one_in = std::max(step->number("one-in", 1), 1);
    return cluster_.world.random().below(static_cast<uint64_t>(one_in)) == 0;
  }

  bool level() const {
    store::Store* store = cluster_.store();
    return store && chronicle_.position() == store->state().committed().revision() &&
           followers_.current() && (!watcher_ || watcher_->current());
  }

  void expect() {
    for (const Step& step : scenario_.expectations) {
      auto most = static_cast<size_t>(step.number("most", 0));
      if (step.word == "evictions" && pods_.evictions() > most)
        story_.wrong("evictions", std::to_string(pods_.evictions()) + " Pods were evicted, and " +
                                      std::to_string(most) + " are allowed");
    }
  }

  void pass_second() {
    // In steps, because a second of writes without end takes minutes.
    for (int i = 0; i < 10 && story_.wrongs() == 0; ++i) {
      cluster_.world.run_for(std::chrono::milliseconds(100));
      services_.look();
    }
    runtime_.look();
    if (cluster_.members()) check_members();
  }

  void check_members() {
    constexpr int kCompareEvery = 8;  // seconds
    for (MemberMachine& machine : cluster_.members()->machines()) {
      std::string failure = std::exchange(machine.failure, "");
      for (size_t n = std::exchange(machine.copies, 0); n > 0; --n) story_.count("copy of tables");
      if (!failure.empty() && failure != "the power was cut" && !machine.to_be_removed)
        story_.wrong("members", machine.name + " failed: " + failure);
    }
    if (++seconds_ % kCompareEvery != 0) return;
    story_.count("tables of members");
    if (std::string how = cluster_.members()->divergence(); !how.empty())
      story_.wrong("members", how);
  }

  // Runs until `why_not` has returned "" for three seconds in a row.
  bool settles(bus::Duration limit, const std::function<std::string()>& why_not) {
    constexpr size_t kMaxWrites = 10'000;  // ends a run early that would only fill the memory
    size_t writes_before = chronicle_.events().size();
    int calm = 0;
    std::string why;
    for (auto left = limit; left.count() > 0 && story_.wrongs() == 0; left -= seconds(1)) {
      pass_second();
      why = why_not();
      calm = why.empty() ? calm + 1 : 0;
      if (calm == 3) return true;
      if (chronicle_.events().size() > writes_before + kMaxWrites)
        story_.wrong("rest", "without end, " + describe_write(chronicle_.events().back().event()));
    }
    if (story_.wrongs() == 0)
      story_.wrong("convergence", "not after " + std::to_string(limit / seconds(1)) + " s: " + why);
    return false;
  }

  bool nodes_ready() const {
    auto nodes = chronicle_.all("nodes");
    return nodes.size() == cluster_.machines().size();
  }

  const Scenario& scenario_;
  Cluster cluster_;
  Story story_;
  Fingerprint print_;
  Acknowledged acknowledged_;
  RegisterHistory history_;
  Chronicle chronicle_;
  PodRules pods_;
  JobRules jobs_;
  CronJobRules cron_jobs_;
  DaemonSetRules daemon_sets_;
  RuntimeRules runtime_;
  ServiceRules services_;
  Followers followers_;
  BridgeRules bridge_;
  std::unique_ptr<ApiWatcher> watcher_;  // null without a gateway
  Past past_;
  Stage stage_;
  Injector injector_;
  std::vector<std::unique_ptr<User>> users_;
  size_t sieve_writes_ = 0, sieve_events_ = 0;
  bool resting_ = false;  // the check for rest needs a time without faults
  int64_t stale_until_ = 0, seconds_ = 0;
  std::unique_ptr<bus::Timer> sieve_timer_;
};

}  // namespace

Outcome run(const Scenario& scenario, uint64_t seed, const RunOptions& options) {
  return Run(scenario, seed, options).whole();
}

}  // namespace kubus::sim
