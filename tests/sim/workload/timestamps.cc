// Checks that a wrong clock has no lasting effect on times, and repeats no write.
#include <fmt/format.h>

#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/config_generated.h"
#include "schemas/lib/base/strings.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {
namespace {

class TimeChecker : public User {
 public:
  TimeChecker(Stage& stage, const Step& step) : User(stage, "user-timestamps", step) {
    stage.chronicle.listen(
        [this](const kit::EventView& event, const Object&) { check_once(event); });
    start();
  }

  void stop() override {
    User::stop();
    act();
  }

  void check_end() override {
    // After a small step back, the history's time waits for the clock.
    constexpr int64_t kWaitSeconds = 10;
    for (const auto& [revision, sent, answered] : creations_) {
      stage_.story.count("timestamp");
      const kit::EventView& event = stage_.past.event(revision);
      int64_t created = event.object()->meta().creation_timestamp().value_or(0);
      int64_t recorded = event->time() / std::nano::den;
      if (created < sent || created > answered || recorded < sent ||
          recorded > answered + kWaitSeconds)
        stage_.story.wrong(
            "clocks",
            fmt::format("all clocks are right, but {} is off by {} s, and its event by {} s",
                        name_of(event.event()), created - sent, recorded - sent));
    }
  }

 private:
  struct Creation {
    Revision revision;
    int64_t sent, answered;  // Unix seconds
  };

  void act() override {
    boost::json::value map{{"metadata", {{"name", fmt::format("timestamp-{}", ++count_)}}}};
    create("", "configmaps", "default", map,
           [this, sent = ports_.clock.wall_seconds(),
            jumps = stage_.cluster.clock_jumps](const Result<Object>& created) {
             if (created && stage_.cluster.wrong_clocks == 0 && stage_.cluster.clock_jumps == jumps)
               creations_.push_back({created->revision(), sent, ports_.clock.wall_seconds()});
             if (!created && created.error().code == Code::kAlreadyExists)
               stage_.story.wrong("clocks", "a creation ran twice: " + created.error().message);
           });
  }

  // The changes of one request are in one batch, and so have one time.
  void check_once(const kit::EventView& event) {
    std::string id(text_of(event->request_id()));
    if (!id.empty() && times_.emplace(id, event->time()).first->second != event->time())
      stage_.story.wrong("clocks", "a request ran twice: " + describe_write(event.event()));
  }

  int count_ = 0;
  std::vector<Creation> creations_;
  std::map<std::string, int64_t> times_;  // by the id of a request
};

}  // namespace

std::unique_ptr<User> make_time_checker(Stage& stage, const Step& step) {
  return std::make_unique<TimeChecker>(stage, step);
}

}  // namespace kubus::sim
