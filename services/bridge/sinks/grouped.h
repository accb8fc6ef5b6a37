// Turns a target into one for people, which gets incidents instead of events. Loop thread only.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "schemas/lib/base/check.h"
#include "services/bridge/sinks/formats.h"
#include "services/bridge/sinks/incidents.h"
#include "services/bridge/sinks/sink.h"

namespace kubus::bridge {

// Sends what `Incidents` releases. The route does the retries and checks the rights, also for
// messages that become due later.
template <class Target>
class Grouped final : public Target {
 public:
  using Target::Target;

  // A failed delivery offers its items again.
  void deliver(Items items, Sink::Done done) override {
    offered_ = items.size();
    items.erase(items.begin(), items.begin() + static_cast<ptrdiff_t>(std::min(added_, offered_)));
    Target::deliver(std::move(items), std::move(done));
  }
  size_t most_items() const override { return kMaxItems; }
  std::optional<Revision> first_held() const override {
    return earlier_of(incidents_.first_held(), Target::first_held() ? settled_.held : std::nullopt);
  }
  boost::json::object memory() const override {
    return json_of(Target::first_held() ? settled_.memory : incidents_.memory());
  }

 private:
  static constexpr size_t kMaxItems = 4096;
  static constexpr int64_t kOwnProblemSeconds = 20;  // ends within this time after a delivery

  static std::optional<Revision> earlier_of(std::optional<Revision> a, std::optional<Revision> b) {
    return a && b ? std::min(a, b) : std::max(a, b);
  }
  bus::Clock& clock() const { return this->context().ports.clock; }
  int64_t now() const { return clock().wall_seconds(); }

  void send(const Items& items, Messages messages, Sink::Done done) override {
    added_ += items.size();
    (void)KUBUS_HOLDS(this->context().ports.log, added_ == offered_);
    if (!Target::first_held()) settled_ = {incidents_.memory(), incidents_.first_held()};
    if (!messages.empty()) settled_.held = earlier_of(settled_.held, messages.front().revision);
    for (const Message& m : messages) incidents_.add(m, now());
    // A target that accepts the alarm about its own failure has just proven it wrong.
    if (has_failed_) {
      const auto& own = this->context();
      incidents_.postpone(own.ns + "/subscription/" + own.name, now() + kOwnProblemSeconds);
    }
    // Nothing counts as reported until the target accepts it. So an alarm that has waited for the
    // target is still dropped if its Problem ends.
    std::erase_if(unsent_, [this](const auto& report) { return !incidents_.is_current(report); });
    std::vector<Incidents::Report> due = unsent_.empty() ? due_now() : unsent_;
    std::vector<Message> batch;
    for (size_t i = 0; i < std::min(due.size(), Target::most_items()); ++i)
      batch.push_back(due[i].message);
    auto ended = [this, due = std::move(due), done = std::move(done)](Delivery delivery) {
      has_failed_ = !delivery.problem;
      if (has_failed_) return done(std::move(delivery));
      for (size_t i = 0; i < delivery.taken; ++i) incidents_.note_sent(due.at(i), now());
      unsent_.assign(due.begin() + static_cast<ptrdiff_t>(delivery.taken), due.end());
      // Until all is sent, the items stay in the route's queue, which bounds the memory.
      delivery.taken = unsent_.empty() ? std::exchange(added_, 0) : 0;
      incidents_.prune(now());
      wake_when_due();
      done(std::move(delivery));
    };
    if (batch.empty()) return ended({.sent = false});
    Target::send(items, batch, std::move(ended));
  }

  // A pager shows no end whose alert it doesn't have.
  std::vector<Incidents::Report> due_now() const {
    std::vector<Incidents::Report> out;
    for (Incidents::Report& report : incidents_.due(now())) {
      if (this->context().pairs_ends && report.news > News::kEnd) {
        Message& alert = out.emplace_back(report.message).message;
        alert.type = Message::Type::kOpened;
        alert.warning = true;
        alert.id += "-alert";
      }
      out.push_back(std::move(report));
    }
    return out;
  }

  // Timers don't follow the wall clock, which may be set.
  void wake_when_due() {
    constexpr bus::Duration kMaxSleep = std::chrono::minutes(5);
    timer_.reset();
    const auto due = unsent_.empty() ? incidents_.next_due(now()) : now();
    if (!due) return;
    const bus::Duration left = std::chrono::seconds(*due) - bus::Duration(clock().wall_ns());
    timer_ = clock().after(std::clamp(left, bus::Duration(), kMaxSleep), this->context().wake);
  }

  Incidents incidents_{memory_in(this->context().memory, now()), this->context().uid,
                       this->context().has_failing_site, now()};
  // The state before the first message that the target has accepted, but still holds for one of its
  // recipients. A successor must start there.
  struct {
    IncidentMemory memory;
    std::optional<Revision> held;
  } settled_;
  std::vector<Incidents::Report> unsent_;  // the rest of what was due, if the target took a part
  size_t offered_ = 0;                     // items of the present delivery
  size_t added_ = 0;         // items at the front of the route's queue that `incidents_` has
  bool has_failed_ = false;  // the last delivery
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::bridge
