// Finds the objects that make haproxy refuse a configuration, by trials that have only the first
// objects of a list. If haproxy accepts the first n but not n + 1, the last of these is at fault.
// So of two objects that fail only together, the later one loses. That object is excluded step by
// step until haproxy accepts it, and the search goes on behind it. Pure.
#pragma once

#include <optional>
#include <vector>

#include "agents/ingress/routing/exclusions.h"

namespace kubus::ingress {

class Bisection {
 public:
  enum class State : uint8_t {
    kSearching,
    kDone,    // haproxy has accepted all objects with found()
    kFailed,  // haproxy refuses a configuration for which no object is at fault
  };

  explicit Bisection(std::vector<Suspect> suspects);

  State state() const { return state_; }
  const Exclusions& found() const { return found_; }
  // Returns what the next trial leaves out.
  Exclusions next_trial() const;
  // Takes the outcome of that trial. Returns the object that it proves to be at fault.
  std::optional<Suspect> record(bool accepted);

 private:
  std::optional<Suspect> exclude_last();

  std::vector<Suspect> suspects_;
  Exclusions found_;
  State state_ = State::kSearching;
  // Numbers of objects: in the next trial, the largest accepted, and the smallest refused.
  int trial_ = 0, accepted_ = -1;
  std::optional<int> refused_;
  int stride_ = 1;  // how many objects a trial adds while none is refused
};

}  // namespace kubus::ingress
