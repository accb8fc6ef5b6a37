// Waits for a state of one object by following its events.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "agents/machine/session/session.h"
#include "bus/ports/clock.h"

namespace kubus::machine {

// Passes `timeout` after its construction; nullopt: never.
class Deadline {
 public:
  Deadline(Session& session, std::optional<bus::Duration> timeout);
  bool passed() const { return passed_; }

 private:
  bool passed_ = false;
  std::unique_ptr<bus::Timer> timer_;
};

// Runs the loop until `done` accepts the current object, which is empty if there is none. kTimeout:
// the deadline has passed or the user interrupted.
Status await_object(Session& session, const ObjectKey& key, const Deadline& deadline,
                    const std::function<bool(const Object&)>& done);
// Runs the loop for that time. kTimeout: as above.
Status pause(Session& session, bus::Duration time, const Deadline& deadline);

}  // namespace kubus::machine
