// Reverts a Guard's command, and reports the result in the same transaction. Blocking.
#pragma once

#include <functional>

#include "services/controllers/guards/decide.h"
#include "services/controllers/guards/writes.h"

namespace kubus::controllers::guard {

struct RevertOrder {
  const Decision& decision;  // with the state Reverting
  const Command& command;
  const Succession& succession;
  const verdict::Facts& facts;
  // Returns all claims, Guards and objects with owners.
  const std::function<Result<std::vector<Object>>()>& dependents;
  std::string data_hint;  // ends the message
  bool checks_recovery = false;
};

// After an error, call it again in a later round. It sets `refused_since` if the store refuses the
// revert, and ends the Guard five minutes after that.
Status revert(const RevertOrder& order, StoredGuard* stored, std::optional<int64_t>* refused_since);

}  // namespace kubus::controllers::guard
