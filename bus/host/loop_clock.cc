#include "bus/host/loop_clock.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <map>
#include <utility>

namespace kubus::bus {
namespace {

using Steady = std::chrono::steady_clock;

constexpr Duration kTurn = std::chrono::milliseconds(2);
constexpr Steady::time_point kNever = Steady::time_point::max();

}  // namespace

class LoopClock::Schedule : public std::enable_shared_from_this<Schedule> {
 public:
  explicit Schedule(boost::asio::io_context& loop) : loop_(loop), alarm_(loop) {}

  std::unique_ptr<Timer> add(Duration delay, std::function<void()> f) {
    Steady::time_point now = Steady::now();
    Key key(now + std::clamp<Duration>(delay, Duration(0), kNever - now), next_serial_++);
    calls_.emplace(key, std::move(f));
    arm(now);
    return std::make_unique<Entry>(shared_from_this(), key);
  }

 private:
  using Key = std::pair<Steady::time_point, uint64_t>;  // when it is due, and a serial number

  class Entry : public Timer {
   public:
    Entry(std::shared_ptr<Schedule> schedule, Key key)
        : schedule_(std::move(schedule)), key_(std::move(key)) {}
    ~Entry() override { schedule_->remove(key_); }

   private:
    std::shared_ptr<Schedule> schedule_;
    Key key_;
  };

  void remove(const Key& key) {
    auto call = calls_.extract(key);  // destroying the function may remove other timers
    if (!calls_.empty() || alarm_at_ == kNever) return;
    alarm_at_ = kNever;
    alarm_.cancel();  // a loop without work ends
  }

  // Makes sure that a turn runs when the first timer is due, or earlier.
  void arm(Steady::time_point now) {
    if (calls_.empty() || turn_pending_) return;
    Steady::time_point due = calls_.begin()->first.first;
    // Most timers have no delay: they don't need a timer of the kernel.
    if (due <= now) {
      turn_pending_ = true;
      return boost::asio::post(loop_, [self = shared_from_this()] { self->turn(); });
    }
    if (due >= alarm_at_) return;
    alarm_.expires_at(alarm_at_ = due);
    alarm_.async_wait([self = shared_from_this(), due](const boost::system::error_code& code) {
      if (code || self->alarm_at_ != due) return;
      self->alarm_at_ = kNever;
      if (!std::exchange(self->turn_pending_, true)) self->turn();
    });
  }

  // Timers that are set during a turn wait for the next one, behind what the turn has posted.
  void turn() {
    const Key end(Steady::now(), next_serial_);
    Steady::time_point now = end.first;
    while (!calls_.empty() && calls_.begin()->first < end && now - end.first < kTurn &&
           !loop_.stopped()) {
      calls_.extract(calls_.begin()).mapped()();
      now = Steady::now();
    }
    turn_pending_ = false;
    arm(now);
  }

  boost::asio::io_context& loop_;
  boost::asio::steady_timer alarm_;
  Steady::time_point alarm_at_ = kNever;
  std::map<Key, std::function<void()>> calls_;
  uint64_t next_serial_ = 0;
  bool turn_pending_ = false;  // it is posted, or running
};

LoopClock::LoopClock(boost::asio::io_context& loop) : schedule_(std::make_shared<Schedule>(loop)) {}

Instant LoopClock::now() const {
  return {std::chrono::duration_cast<Duration>(Steady::now().time_since_epoch()).count()};
}

int64_t LoopClock::wall_ns() const {
  return std::chrono::duration_cast<Duration>(std::chrono::system_clock::now().time_since_epoch())
      .count();
}

std::unique_ptr<Timer> LoopClock::after(Duration delay, std::function<void()> f) {
  return schedule_->add(delay, std::move(f));
}

}  // namespace kubus::bus
