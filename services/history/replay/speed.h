// The speed of a replay.
#pragma once

#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::replay {

struct Speed {
  enum class Mode : uint8_t {
    kTimes,  // `times` as fast as the original
    kMax,    // as fast as events are accepted
    kStep,   // only with step commands
  };
  Mode mode = Mode::kTimes;
  double times = 1;

  // Parses "1", "0.5", "max" or "step". kBadRequest lists the accepted forms.
  static Result<Speed> parse(std::string_view text);
  std::string str() const;
};

}  // namespace kubus::replay
