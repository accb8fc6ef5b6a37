#include "services/history/replay/speed.h"

#include <cmath>
#include <cstdio>

#include "schemas/lib/base/numbers.h"

namespace kubus::replay {

Result<Speed> Speed::parse(std::string_view text) {
  constexpr double kMin = 0.001, kMax = 1e6;
  if (text == "max") return Speed{Mode::kMax, 1};
  if (text == "step") return Speed{Mode::kStep, 1};
  Speed out;
  out.times = parse_real(text).value_or(0);
  if (std::isfinite(out.times) && out.times >= kMin && out.times <= kMax) return out;
  return Error(
      Code::kBadRequest,
      "a speed is a number from 0.001 to 1000000 (1: the original speed), max or step, not \"" +
          std::string(text) + "\"");
}

std::string Speed::str() const {
  if (mode == Mode::kMax) return "max";
  if (mode == Mode::kStep) return "step";
  char text[32];
  std::snprintf(text, sizeof text, "%g", times);
  return text;
}

}  // namespace kubus::replay
