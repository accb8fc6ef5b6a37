// Prints as JSON how many Problems 1,000 harmless days of a route open.
// usage: alarm-load [FIRST-SEED]
#include <fmt/format.h>

#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/requests/testing/harmless_day.h"

int main(int argc, char** argv) {
  constexpr uint64_t kDays = 1000;
  auto first = kubus::leading_integer<uint64_t>(argc > 1 ? argv[1] : "0");
  int alarms = 0;
  for (uint64_t seed = first; seed < first + kDays; ++seed) {
    int of_day = kubus::requests::testing::HarmlessDay(seed).count_alarms();
    if (of_day > 0) fmt::print(stderr, "seed {}: {} Problems\n", seed, of_day);
    alarms += of_day;
  }
  fmt::print("{{\"requests.false_problems\": {}}}\n", alarms);
}
