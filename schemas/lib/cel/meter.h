// Counts the cost, work and memory of one evaluation. Internal to this library.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "schemas/lib/cel/cel.h"

namespace kubus::cel {

// Arithmetic that saturates at kUnlimited.
inline uint64_t capped_sum(uint64_t a, uint64_t b) {
  return a > kUnlimited - b ? kUnlimited : a + b;
}
inline uint64_t capped_product(uint64_t a, uint64_t b) {
  return b != 0 && a > kUnlimited / b ? kUnlimited : a * b;
}
inline uint64_t scaled(uint64_t size, double factor) {
  double product = std::ceil(static_cast<double>(size) * factor);
  return product >= 0x1p64 ? kUnlimited : static_cast<uint64_t>(product);
}

// Each function returns false once a limit is reached; the caller must then return promptly, with
// any value.
class Meter {
 public:
  explicit Meter(Budget& budget) : budget_(budget) {}

  bool charge(uint64_t cost) {
    cost_ = capped_sum(cost_, cost);
    if (cost_ > budget_.per_call || cost_ > budget_.remaining) stop_for_cost();
    return !stopped();
  }
  bool work(uint64_t units) {
    if (units > budget_.work) stop(Value::error("operation interrupted", Failure::kInterrupted));
    budget_.work -= std::min(units, budget_.work);
    return !stopped();
  }
  bool scan(uint64_t bytes) { return work(bytes / kBytesPerUnit); }
  bool allocate(uint64_t bytes);
  bool allocate_values(uint64_t count) { return allocate(capped_product(count, sizeof(Value))); }

  void stop(Value error) {
    if (!stopped()) error_ = std::move(error);
  }
  bool stopped() const { return error_.is_error(); }
  const Value& error() const { return error_; }
  // Subtracts the cost from the budget.
  void settle();

 private:
  static constexpr uint64_t kBytesPerUnit = 16;

  void stop_for_cost();

  Budget& budget_;
  uint64_t cost_ = 0;
  Value error_;
};

}  // namespace kubus::cel
