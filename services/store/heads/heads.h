// Publishes the heads of lanes that have moved, once a second and on the connection of the events,
// so followers notice a lost last event. Repeats recent heads when a connection between servers may
// have lost them too: a follower behind it can't notice that. Loop thread only.
#pragma once

#include <map>
#include <memory>

#include "bus/ports/ports.h"
#include "services/store/state/state.h"

namespace kubus::store {

// Publishes one lane's head. Returns false if the bus refused it.
bool publish_head(bus::Bus& bus, const bus::Subjects& subjects, const Lane& lane,
                  Revision revision);

class Heads {
 public:
  Heads(bus::Ports ports, const bus::Subjects& subjects, State& state);
  Heads(const Heads&) = delete;
  void start();
  void stop();
  uint64_t sent() const { return sent_; }

 private:
  using Published = std::map<bus::LaneId, std::pair<Lane, Revision>>;

  void tick();
  void publish_moved();
  void repeat(int times);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  State& state_;
  std::unique_ptr<bus::Timer> timer_, repeat_timer_;
  std::unique_ptr<bus::Subscription> returns_, states_;
  Published recent_, older_;  // of this minute and the one before; a lane is in one of them
  uint64_t ticks_ = 0;
  uint64_t sent_ = 0;
};

}  // namespace kubus::store
