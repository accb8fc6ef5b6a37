// Finds the objects whose rules the kernel refuses, by dry runs with some of them. Pure.
//
// A refused group is halved until one object remains. The first pass tries each group alone, so its
// dry runs get smaller. The second adds the remaining objects to each other, and finds those that
// conflict with earlier ones. An object is blamed only if the rules are accepted without it, and
// refused with it before and after that. So a passing failure, or one of the machine, blames none.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::proxy {

// The kernel's complaints, by object.
using Complaints = std::map<std::string, std::string>;

class Search {
 public:
  enum class State : uint8_t { kRunning, kComplete, kInconclusive };

  // Of two objects that conflict, the later one is blamed.
  explicit Search(std::vector<std::string> objects);

  State state() const { return state_; }
  // Returns the objects of the next dry run. Only while it is running.
  std::set<std::string> trial() const;
  // Takes the result of that dry run.
  void record(const Status& result);
  const Complaints& refused() const { return refused_; }

 private:
  enum class Step : uint8_t { kGroup, kWithout, kAgain };
  void next_group();

  State state_ = State::kRunning;
  Step step_ = Step::kGroup;
  bool together_ = false;                         // the second pass
  std::vector<std::vector<std::string>> groups_;  // the last one is tried
  std::vector<std::string> accepted_;             // in this pass
  Complaints refused_;
};

}  // namespace kubus::proxy
