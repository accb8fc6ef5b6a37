// Publishes the heads of lanes that have moved, once a second and on the connection of the events,
// so followers notice a lost last event. Loop thread only.
#pragma once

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
  void stop() { timer_.reset(); }
  uint64_t sent() const { return sent_; }

 private:
  void tick();

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  State& state_;
  std::unique_ptr<bus::Timer> timer_;
  uint64_t sent_ = 0;
};

}  // namespace kubus::store
