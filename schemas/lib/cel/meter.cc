#include "schemas/lib/cel/meter.h"

namespace kubus::cel {

bool Meter::allocate(uint64_t bytes) {
  if (bytes > budget_.memory) {
    stop(Value::error("operation cancelled: memory limit exceeded", Failure::kCostLimit));
    return false;
  }
  budget_.memory -= bytes;
  return scan(bytes);
}

void Meter::settle() {
  charge(0);  // nested evaluations may have used the budget meanwhile
  budget_.remaining -= std::min(cost_, budget_.remaining);
}

void Meter::stop_for_cost() {
  if (cost_ > budget_.per_call)
    return stop(
        Value::error("operation cancelled: actual cost limit exceeded", Failure::kCostLimit));
  stop(
      Value::error("validation failed due to running out of cost budget, no further validation "
                   "rules will be run",
                   Failure::kOutOfBudget));
}

}  // namespace kubus::cel
