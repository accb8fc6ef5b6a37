// A haproxy for tests of the controller.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "agents/ingress/config/dataplane.h"
#include "bus/ports/ports.h"

namespace kubus::ingress::testing {

class FakeHaproxy : public Dataplane {
 public:
  explicit FakeHaproxy(bus::Clock& clock) : clock_(clock) {}

  void resume(std::function<void(Result<Running>)> done) override {
    ++resumed;
    later([this, done = std::move(done)] { done(running); });
  }
  void apply(Plan plan, std::function<void(Status)> done) override {
    later([this, plan = std::move(plan), done = std::move(done)] {
      if (!status) return done(status);
      if (refuses(plan.files)) return done(Error(Code::kInternal, "refused"));
      running = {plan.files.id, plan.slots};
      if (plan.reload || !plan.commands.empty()) plans.push_back(plan);
      done({});
    });
  }
  void try_out(Files files, std::function<void(Status)> done) override {
    ++trials;
    const Status trial = refuses(files) ? Error(Code::kInvalid, "a secret line") : Status();
    trial_timer_ = clock_.after(trial_time, [trial, done = std::move(done)] { done(trial); });
  }
  void find_busy(const std::string&, std::set<uint16_t> ports,
                 std::function<void(Result<std::set<uint16_t>>)> done) override {
    std::set<uint16_t> found;
    for (uint16_t port : ports) {
      if (busy.contains(port)) found.insert(port);
    }
    later([found, done = std::move(done)] { done(found); });
  }
  void stop(std::function<void(Status)> done) override {
    running = {};
    later([done = std::move(done)] { done({}); });
  }
  void on_end(std::function<void()> handler) override { ended = std::move(handler); }

  Running running;
  Status status;  // the outcome of apply()
  std::function<bool(const Files&)> refuses = [](const Files&) { return false; };
  bus::Duration trial_time{};
  int trials = 0;
  std::vector<Plan> plans;  // those that changed something
  std::set<uint16_t> busy;
  int resumed = 0;
  std::function<void()> ended;

 private:
  void later(std::function<void()> f) { timer_ = clock_.after({}, std::move(f)); }

  bus::Clock& clock_;
  std::unique_ptr<bus::Timer> timer_, trial_timer_;
};

}  // namespace kubus::ingress::testing
