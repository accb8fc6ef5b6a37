// Judges whether the components that a change of settings restarts keep running. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agents/machine/supervisor/supervisor.h"
#include "bus/ports/clock.h"

namespace kubus::machine {

class RestartWatch {
 public:
  // Watches the components of `after` that start otherwise than in `before`. `running`: the
  // processes that still have the former settings.
  RestartWatch(const std::vector<ChildSpec>& before, const std::vector<ChildSpec>& after,
               const std::vector<ChildState>& running, bus::Instant now);

  struct Outcome {
    bool stable = true;
    std::string failed = {};  // the name of a component that keeps ending, or hasn't started
  };
  // Call it several times a second.
  Outcome check(const std::vector<ChildState>& children, bus::Instant now);
  bus::Instant began() const { return began_; }

 private:
  struct Component {
    pid_t former = 0, pid = 0;
    int first_restarts = -1;  // at the first check
    bus::Instant since = {};  // of `pid`
  };
  std::map<std::string, Component> components_;
  bus::Instant began_;
};

}  // namespace kubus::machine
