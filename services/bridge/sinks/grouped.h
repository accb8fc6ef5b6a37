// Turns a target into one for people, which gets incidents instead of events. Loop thread only.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "schemas/lib/base/check.h"
#include "services/bridge/sinks/formats.h"
#include "services/bridge/sinks/incidents.h"
#include "services/bridge/sinks/sink.h"

namespace kubus::bridge {

inline constexpr size_t kMaxGroupedItems = 4096;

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
  size_t most_items() const override { return kMaxGroupedItems; }
  std::optional<Revision> first_held() const override {
    auto held = incidents_.first_held();
    if (unsent_.empty()) return held;
    return std::min(unsent_.front().revision, held.value_or(unsent_.front().revision));
  }

 private:
  bus::Clock& clock() const { return this->context().ports.clock; }

  void send(const Items& items, Messages messages, Sink::Done done) override {
    added_ += items.size();
    (void)KUBUS_HOLDS(this->context().ports.log, added_ == offered_);
    for (const Message& m : messages)
      incidents_.add(m, clock().now(),
                     bus::Duration(std::max<int64_t>(clock().wall_ns() - m.time_ns, 0)));
    if (this->context().has_failing_site)
      incidents_.doubt_recoveries(this->context().has_failing_site, clock().now());
    // Nothing counts as reported until the target accepts it. So an end that has waited for the
    // target is still dropped if its Problem returns.
    auto after = std::make_shared<Incidents>(incidents_);
    auto due = std::make_shared<std::vector<Message>>(unsent_);
    if (due->empty()) *due = after->take_due(clock().now());
    auto ended = [this, after, due, done = std::move(done)](Delivery delivery) {
      if (!delivery.problem) return done(std::move(delivery));
      incidents_ = std::move(*after);
      unsent_.assign(due->begin() + static_cast<ptrdiff_t>(delivery.taken), due->end());
      // Until all is sent, the items stay in the route's queue, which bounds the memory.
      delivery.taken = unsent_.empty() ? std::exchange(added_, 0) : 0;
      wake_when_due();
      done(std::move(delivery));
    };
    if (due->empty()) return ended({.sent = false});
    Target::send(items, Messages(*due).first(std::min(due->size(), Target::most_items())), ended);
  }

  void wake_when_due() {
    timer_.reset();
    if (auto due = unsent_.empty() ? incidents_.next_due() : clock().now())
      timer_ = clock().after(std::max(*due - clock().now(), bus::Duration()), this->context().wake);
  }

  Incidents incidents_;
  std::vector<Message> unsent_;  // the rest of what was due, if the target took only a part
  size_t offered_ = 0;           // items of the present delivery
  size_t added_ = 0;             // items at the front of the route's queue that `incidents_` has
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::bridge
