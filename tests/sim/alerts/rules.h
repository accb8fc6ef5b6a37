// Compares the messages with the truth. It reads them as their receiver does. tests/sim/README.md
// states the rules. Pure.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/alerts/record.h"

namespace kubus::sim::alerts {

inline constexpr int kRules = 4;

struct Violation {
  int rule = 0;  // from 1
  int time = 0;
  std::string text;
};

std::vector<Violation> violations_in(const Record& record);

}  // namespace kubus::sim::alerts
