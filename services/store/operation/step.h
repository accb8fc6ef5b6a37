// The result of a stage or a verb: it is done, it refuses the operation, or the operation must
// wait. A Step doesn't convert to a Status, so that no caller can report a wait as an error.
#pragma once

#include <optional>

#include "schemas/lib/base/result.h"

namespace kubus::store {

// What an operation waits for. Its run is rolled back, and a later run finds what was missing.
enum class Wait : uint8_t {
  kReview,      // the answer of a webhook, a policy or an admission subscriber
  kWorker,      // the result of a job (side_work.h)
  kConversion,  // the gateway converts OutcomeData::object, and sends the request again
};

class [[nodiscard]] Step {
 public:
  Step() = default;
  Step(Status status) : status_(std::move(status)) {}
  Step(Error refusal) : status_(std::move(refusal)) {}
  Step(Wait wait) : wait_(wait) {}

  // Whether the operation goes on.
  explicit operator bool() const { return status_.ok() && !wait_; }
  std::optional<Wait> wait() const { return wait_; }
  // Null if it is done or waits.
  const Error* refusal() const { return status_ ? nullptr : &status_.error(); }

 private:
  Status status_;
  std::optional<Wait> wait_;
};

}  // namespace kubus::store
