// Plays past events in order, with their original intervals divided by the speed. Loop thread only;
// time comes from the Clock.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "bus/kit/feed.h"
#include "bus/ports/clock.h"
#include "schemas/lib/base/lifetime.h"
#include "services/history/replay/speed.h"

namespace kubus::replay {

// Where events are read from.
class Source {
 public:
  struct Page {
    std::vector<kit::EventView> events;  // oldest first
    Revision complete_to;                // there are no other events up to this revision
  };
  virtual ~Source() = default;
  // Reads a page of the events after `after` and up to `to`: at least one if there is any. Calls
  // `done` once, immediately or later, but not after the source was destroyed.
  virtual void read(Revision after, Revision to, std::function<void(Result<Page>)> done) = 0;
  // Finds the last revision at or before that time (unix ns).
  virtual void revision_at(int64_t time_ns, std::function<void(Result<Revision>)> done) = 0;
};

struct PlayerOptions {
  Revision from;  // events after this revision are played …
  Revision to;    // … up to this one
  Speed speed;
  bool paused = false;
};

struct PlayState {
  Revision position;    // of the last event that was played
  int64_t time_ns = 0;  // its time; 0: none was played yet
  Revision from, to;
  Speed speed;
  bool paused = false;
  bool ended = false;  // at `to`, or the source failed
  uint64_t played = 0;
};

class Player {
 public:
  // Returns false to receive the event again a little later.
  using Sink = std::function<bool(const kit::EventView&)>;
  // Called after seek().
  using OnSeek = std::function<void(Revision)>;
  // Called each time the end of the range is reached, and with the source's errors.
  using OnEnd = std::function<void(Status)>;

  Player(bus::Clock& clock, Source& source, PlayerOptions options, Sink sink, OnSeek on_seek,
         OnEnd on_end);
  Player(const Player&) = delete;

  void pause();
  void resume();
  // Plays that number of events immediately, then pauses.
  void step(uint64_t events);
  // Continues after `position`. kBadRequest: outside the range.
  Status seek(Revision position);
  void set_speed(Speed speed);
  PlayState state() const { return state_; }

 private:
  struct Anchor {
    bus::Instant at;      // at this time …
    int64_t time_ns = 0;  // … the replay's clock showed this
  };

  void wake();
  void tick();
  bool due(const kit::EventView& event);
  bool play_front();
  void read();
  void on_page(Result<Source::Page> page);
  void end(Status status);
  int64_t past_now() const;
  void stop_clock();

  bus::Clock& clock_;
  Source& source_;
  PlayState state_;
  Sink sink_;
  OnSeek on_seek_;
  OnEnd on_end_;
  std::deque<kit::EventView> events_;
  Revision read_to_;      // events up to here were read
  uint64_t episode_ = 0;  // counts seeks: pages requested before the last one are ignored
  bool reading_ = false;
  uint64_t steps_ = 0;
  std::optional<Anchor> anchor_;       // while the replay's clock runs
  std::optional<int64_t> stopped_at_;  // the time of the stopped clock
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::replay
