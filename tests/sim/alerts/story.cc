#include "tests/sim/alerts/story.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <random>
#include <string>
#include <utility>

#include "tests/sim/alerts/stage.h"

namespace kubus::sim::alerts {
namespace {

constexpr int kSteadySeconds = 310, kMaxRebootSeconds = 600;

std::string path_of(Subject subject) {
  const Names& names = kNames.at(subject);
  return fmt::format("{}/{}/{}", names.kind, kNamespaces.at(names.application), names.name);
}

// The database is replaced by stopping it first, and can't leave its machine.
plan::Operation deployment(Subject subject, int replicas) {
  return creation(path_of(subject),
                  yaml_value(R"(
    spec:
      replicas: $2
      strategy: {type: $3}
      selector: {matchLabels: {app: $1}}
      template:
        metadata: {labels: {app: $1}}
        spec:
          automountServiceAccountToken: false
          nodeSelector: {$4}
          containers:
          - {name: $1, image: "app:1", readinessProbe: {exec: {command: [probe]}, periodSeconds: 5}})",
                             {std::string(kNames.at(subject).name), std::to_string(replicas),
                              subject == kDb ? "Recreate" : "RollingUpdate",
                              subject == kDb ? "kubernetes.io/hostname: n1" : ""}));
}

class Story {
 public:
  explicit Story(uint64_t seed) : random_(seed), stage_(seed, seed % 2 == 0 ? 1 : 3) {}
  Record& record() { return stage_.record; }

  void play() {
    constexpr int kEpisodes = 2;
    set_up();
    for (int i = 0; i < kEpisodes; ++i) {
      stage_.skip(std::chrono::hours(pick(2, 30)));
      stage_.run(15);
      add_episode();
      stage_.run(kSteadySeconds);
    }
  }

 private:
  int pick(int least, int most) { return least + static_cast<int>(random_() % (most - least + 1)); }
  template <class T>
  T one_of(std::initializer_list<T> choices) {
    return *(choices.begin() + pick(0, static_cast<int>(choices.size()) - 1));
  }
  // Short times are as likely as long ones.
  int any_length() { return one_of({pick(5, 45), pick(45, 130), pick(130, 500)}); }
  void after(int seconds, std::function<void()> action) {
    stage_.at(stage_.now() + seconds, std::move(action));
  }

  void set_up() {
    Programs& programs = stage_.programs;
    programs[kDb].start_seconds = one_of({2, pick(5, 25), pick(25, 75)});
    programs[kWeb].start_seconds = one_of({3, pick(5, 25)});
    programs[kWeb].without_db = one_of({Fault::kHangs, Fault::kExits, Fault::kAnswers500});
    programs[kBlog].start_seconds = one_of({3, 3, pick(5, 25), pick(25, 75)});
    stage_.note(fmt::format("{} nodes; db starts in {} s, web in {} s, blog in {} s",
                            stage_.nodes(), programs[kDb].start_seconds,
                            programs[kWeb].start_seconds, programs[kBlog].start_seconds));
    stage_.write({creation("namespace/shop"), creation("namespace/news"),
                  creation("namespace/batch"),
                  creation("subscription/default/chat", yaml_value(R"(spec:
                    {kinds: [problems, clusterproblems], namespaces: ["*"],
                     target: {type: Slack, url: "http://chat.test/hook"}})")),
                  creation("subscription/default/heartbeat", yaml_value(R"(spec:
                    {kinds: [clusterproblems], target: {type: Heartbeat, url: "http://monitor.test/"}})"))});
    stage_.run(3);
    programs[kBlog].replicas = pick(1, 2);
    stage_.write({deployment(kBlog, programs[kBlog].replicas)});
    bring_up();
    stage_.run(pick(20, 60));
  }

  void add_episode() {
    const int kind = pick(0, 9);
    if (kind == 0) return reboot();
    if (kind == 1) return cut_power();
    if (kind == 2) return schedule_runs();
    const Subject subject = one_of({kDb, kWeb, kBlog});
    if (kind <= 4) {
      command(subject);
      // The neighbour fails meanwhile.
      if (pick(0, 2) == 0)
        after(pick(0, 30), [this, subject] { fail_once(neighbour_of(subject)); });
    } else if (kind <= 6) {
      fail_once(subject);
    } else if (kind == 7) {
      flap(subject);
    } else {
      crash(subject);
    }
    if (pick(0, 1) == 0) after(pick(0, 200), [this] { disturb_alerts(); });
  }
  static Subject neighbour_of(Subject subject) { return subject == kBlog ? kDb : kBlog; }

  // ---- commands that work ----

  // Like Compose: the Services come first, and the web program may wait for its database.
  void bring_up() {
    stage_.note("up");
    auto service = [](const std::string& name) {
      return creation("service/shop/" + name,
                      yaml_value("spec: {selector: {app: $1}, ports: [{port: 80}]}", {name}));
    };
    stage_.programs[kDb].replicas = 1;
    stage_.write({service("db"), service("web"), deployment(kDb, 1),
                  creation("ingress/shop/front", yaml_value(R"(spec:
                    {defaultBackend: {service: {name: web, port: {number: 80}}}})"))});
    after(pick(0, 1) * (stage_.programs[kDb].start_seconds + 5), [this] {
      stage_.programs[kWeb].replicas = pick(1, 2);
      stage_.write({deployment(kWeb, stage_.programs[kWeb].replicas)});
      stage_.has_visitors = pick(0, 2) > 0;
    });
  }

  void take_down() {
    stage_.note("down");
    stage_.programs[kDb].replicas = stage_.programs[kWeb].replicas = 0;
    stage_.write({deletion(path_of(kDb)), deletion(path_of(kWeb))});
    after(pick(1, 30), [this] {
      stage_.has_visitors = false;
      stage_.write({deletion("service/shop/db"), deletion("service/shop/web"),
                    deletion("ingress/shop/front")});
    });
  }

  void scale(Subject subject, int replicas) {
    stage_.note(fmt::format("{} is scaled to {}", kNames.at(subject).name, replicas));
    stage_.programs.at(subject).replicas = replicas;
    stage_.write({merge_patch(path_of(subject),
                              yaml_value("spec: {replicas: $1}", {std::to_string(replicas)}))});
  }

  void release(Subject subject) {
    stage_.note(fmt::format("{} gets a release", kNames.at(subject).name));
    stage_.write({merge_patch(
        path_of(subject), yaml_value("spec: {template: {metadata: {annotations: {release: v$1}}}}",
                                     {std::to_string(stage_.now())}))});
  }

  void command(Subject subject) {
    const int kind = pick(0, 3);
    if (kind == 0 && subject != kBlog) {
      take_down();
      after(pick(35, 120), [this] { bring_up(); });
    } else if (kind == 1 && subject != kDb) {
      scale(subject, 0);
      after(any_length(), [this, subject] { scale(subject, pick(1, 2)); });
    } else {
      release(subject);
    }
  }

  // ---- faults of applications ----

  void set_fault(Subject subject, Fault fault) {
    Program& program = stage_.programs.at(subject);
    const Application application = kNames.at(subject).application;
    constexpr std::array kWords{"is repaired", "hangs", "hangs in one Pod", "exits", "answers 500"};
    stage_.note(fmt::format("{} {}", kNames.at(subject).name, kWords.at(static_cast<int>(fault))));
    if (program.fault == Fault::kNone) stage_.begin_harm(application);
    if (fault == Fault::kNone) stage_.end_harm(application);
    program.fault = fault;
    program.hanging_container.clear();
  }

  // Some faults come with a release, and some get worse or better before their repair.
  void fail_once(Subject subject) {
    const Fault fault = one_of({Fault::kHangs, Fault::kOneHangs, Fault::kExits});
    int length = any_length();
    set_fault(subject, fault);
    if (subject == kDb && fault != Fault::kOneHangs && pick(0, 2) == 0) {
      release(subject);
      length += 130;
    } else if (fault != Fault::kExits && pick(0, 2) == 0) {
      const Fault next = fault == Fault::kHangs ? Fault::kOneHangs : Fault::kHangs;
      after(length, [this, subject, next] { set_fault(subject, next); });
      length += any_length();
    }
    after(length, [this, subject] { set_fault(subject, Fault::kNone); });
  }

  void flap(Subject subject) {
    int time = 0;
    for (int i = pick(2, 8); i > 0; --i) {
      after(time, [this, subject] { set_fault(subject, Fault::kHangs); });
      time += pick(0, 5) == 0 ? any_length() : pick(15, 45);
      after(time, [this, subject] { set_fault(subject, Fault::kNone); });
      time += pick(0, 5) == 0 ? any_length() : pick(20, 90);
    }
  }

  void crash(Subject subject) {
    const int interval = one_of({pick(20, 120), pick(120, 600), pick(600, 700)});
    const int count = one_of({1, 1, 2, std::clamp(1500 / interval, 3, 6)});
    for (int i = 0; i < count; ++i) after(i * interval, [this, subject] { stage_.crash(subject); });
  }

  void schedule_runs() {
    const std::string policy = one_of<const char*>({"Allow", "Forbid", "Replace"});
    const std::string limit = one_of<const char*>({"0", "1"});
    const std::string ttl = one_of<const char*>({"0", "3600"});
    stage_.note(fmt::format("a CronJob: {}, history {}, TTL {}", policy, limit, ttl));
    stage_.programs[kNightly] = {.replicas = 1, .start_seconds = pick(1, 30)};
    stage_.run_limit_seconds = policy == "Replace" ? 58 : 118;
    stage_.write({creation(path_of(kNightly), yaml_value(R"(spec:
      {schedule: "* * * * *", concurrencyPolicy: $1, failedJobsHistoryLimit: $2,
       successfulJobsHistoryLimit: $2, jobTemplate: {spec: {backoffLimit: 0,
       ttlSecondsAfterFinished: $3, template: {spec: {restartPolicy: Never, automountServiceAccountToken: false,
       containers: [{name: nightly, image: "app:1"}]}}}}})",
                                                         {policy, limit, ttl}))});
    int time = pick(0, 150);
    if (const Fault fault = one_of({Fault::kNone, Fault::kExits, Fault::kHangs});
        fault != Fault::kNone) {
      after(time, [this, fault] { set_fault(kNightly, fault); });
      time += pick(60, 500);
      after(time, [this] { set_fault(kNightly, Fault::kNone); });
    }
    after(pick(0, time), [this] { disturb_alerts(); });
    after(time + pick(100, 200), [this] {
      stage_.programs[kNightly].replicas = 0;
      stage_.write({deletion(path_of(kNightly))});
    });
  }

  // ---- machines, and the path of alerts ----

  void harm_all(bool begins) {
    for (const Application application : {kShop, kNews, kMachines})
      begins ? stage_.begin_harm(application) : stage_.end_harm(application);
  }

  // A machine that stays away for too long is a fault from then on. Some reboots are repeated.
  void reboot(int repeats = 1) {
    const int node = pick(0, stage_.nodes() - 1);
    const bool is_late = pick(0, 4) == 0;
    const int length = is_late ? kMaxRebootSeconds + pick(0, 300) : one_of({20, pick(30, 300)});
    stage_.note(fmt::format("n{} is shut down", node + 1));
    if (is_late) after(kMaxRebootSeconds - 1, [this] { harm_all(true); });
    stage_.shut_down(node, [this, node, length, is_late, repeats] {
      after(length, [this, node, is_late, repeats] {
        stage_.power_on(node);
        if (is_late) return harm_all(false);
        if (repeats > 0 && pick(0, 2) == 0) after(pick(200, 400), [this] { reboot(0); });
      });
    });
  }

  // An application may be failing already, and may go on failing after the boot.
  void cut_power() {
    const int node = pick(0, stage_.nodes() - 1);
    const bool fails_too = stage_.nodes() == 1 && pick(0, 1) == 0;
    if (fails_too) fail_once(one_of({kDb, kWeb, kBlog}));
    after(fails_too ? pick(0, 200) : 0, [this, node] {
      harm_all(true);
      stage_.power_off(node);
      after(pick(15, 30) + any_length(), [this, node] {
        stage_.power_on(node);
        harm_all(false);
      });
    });
  }

  void disturb_alerts() {
    const int kind = pick(0, 3), length = one_of({1, any_length()});
    if (kind == 0) {
      stage_.note(fmt::format("the chat fails for {} s", length));
      stage_.chat_fails = true;
      return after(length, [this] { stage_.chat_fails = false; });
    }
    // The standby takes over, unless it is the one that ends.
    const std::string name = kind == 1 ? "controllers" : "subscriptions";
    stage_.interrupt(name + "-0", length);
    if (stage_.nodes() > 1)
      after(length + pick(0, 5), [this, name] { stage_.interrupt(name + "-1", pick(1, 30)); });
  }

  std::mt19937_64 random_;
  Stage stage_;
};

}  // namespace

void play(uint64_t seed, Record* record) {
  Story story(seed);
  try {
    story.play();
  } catch (...) {
    *record = std::move(story.record());
    throw;
  }
  *record = std::move(story.record());
}

}  // namespace kubus::sim::alerts
