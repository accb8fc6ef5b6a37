// Tells the writer of a command with --confirm which Guards wait for a confirmation.
#pragma once

#include <string>
#include <vector>

#include "cli/guards/guarding.h"

namespace kubus::cli {

// Returns whether the Guard's command has changed an object of the steps.
bool guards_any_of(Session& session, const Object& guard, const std::vector<ApplyStep>& steps);

// Returns the text with a `kubus confirm` for each Guard that would revert an object of the steps.
// `nearby` has the Guards to consider. If a repeated command has changed nothing, this confirms its
// empty Guard `own`, so that only the Guard of the first command waits.
std::string ask_for_confirmation(Session& session, const ObjectKey& own, int64_t seconds,
                                 const std::vector<Object>& nearby,
                                 const std::vector<ApplyStep>& steps);

bool awaits_confirmation(const Object& guard);
Status send_confirmation(Session& session, const ObjectKey& guard, bool dry_run);

}  // namespace kubus::cli
