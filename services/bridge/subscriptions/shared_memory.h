// Keeps the memory for a large change from growing with the number of Subscriptions that deliver
// it. Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>

#include "services/bridge/sinks/sink.h"

namespace kubus::bridge {

// Lets all queues refer to one copy of an event.
class SharedItems {
 public:
  // Returns an equal item that is still in use, or else this one.
  std::shared_ptr<const Item> share(Item item);

 private:
  std::map<Revision, std::weak_ptr<const Item>> items_;
  size_t sweep_at_ = 0;  // the size at which expired entries are dropped
};

// Each delivery builds a request of its own, so large ones take turns, in order of arrival. A turn
// ends after a second at the latest: a silent target doesn't stop the others.
class Turns {
 public:
  // Destroying it ends the turn, or the wait for it.
  class Turn {
   public:
    virtual ~Turn() = default;
  };

  explicit Turns(bus::Clock& clock) : clock_(clock) {}
  Turns(const Turns&) = delete;

  // Whether a delivery of this size needs a turn.
  static bool is_large(size_t bytes);
  // Calls `start` from the loop. This must outlive the result.
  std::unique_ptr<Turn> wait(size_t bytes, std::function<void()> start);

 private:
  struct Entry;
  void start_soon();
  void start_next();

  bus::Clock& clock_;
  std::list<Entry*> waiting_;
  size_t running_bytes_ = 0;
  std::unique_ptr<bus::Timer> soon_;
};

}  // namespace kubus::bridge
