// The clock of the processes that serve a replay. Deadlines and timers follow the real clock; ages
// of objects are counted to the replayed time.
#pragma once

#include <memory>
#include <string>

#include "bus/kit/reports.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::kit {

class PastClock final : public bus::Clock {
 public:
  explicit PastClock(bus::Ports real) : real_(real) {}

  bus::Instant now() const override { return real_.clock.now(); }
  int64_t wall_ns() const override { return real_.clock.wall_ns(); }
  std::unique_ptr<bus::Timer> after(bus::Duration delay, std::function<void()> f) override {
    return real_.clock.after(delay, std::move(f));
  }

  // Returns the ports with this clock in them.
  bus::Ports ports() {
    return {real_.bus, *this, real_.random, real_.log, real_.workers, real_.kinds};
  }

  // Unix seconds; the real time until one is set or received.
  int64_t past_seconds() const { return past_seconds_ != 0 ? past_seconds_ : wall_seconds(); }
  // Sets the replayed time, and sends it to the clocks that follow the replay.
  void publish(const bus::Subjects& replay, int64_t seconds) {
    past_seconds_ = seconds;
    real_.bus.publish(
        subject_of(replay),
        encode_report(Report::kReplayClock, boost::json::object{{"unixSeconds", seconds}}));
  }
  void follow(const bus::Subjects& replay) {
    subscription_ = real_.bus.subscribe(
        bus::Pattern::given(subject_of(replay).str()), [this](const bus::Message& message) {
          if (auto clock = decode_report(Report::kReplayClock, message.payload.view()))
            past_seconds_ = number_in(*clock, "unixSeconds");
        });
  }

 private:
  static bus::Subject subject_of(const bus::Subjects& replay) {
    return replay.heartbeat("replay", "clock");
  }

  bus::Ports real_;
  int64_t past_seconds_ = 0;
  std::unique_ptr<bus::Subscription> subscription_;
};

// Returns the time to which ages in tables are counted, in Unix seconds.
inline int64_t age_reference(const bus::Clock& clock) {
  const auto* past = dynamic_cast<const PastClock*>(&clock);
  return past != nullptr ? past->past_seconds() : clock.wall_seconds();
}

}  // namespace kubus::kit
