// While a replicated store is upgraded, no object is written that an older member can't read.
#pragma once

#include <string>
#include <vector>

#include "services/store/executor/scope.h"

namespace kubus::store {

// Returns the members that may not know kKindsFormat. Once all have known it, there are none, even
// if one is silent.
std::vector<std::string> outdated_members(const Environment& env);
// Records that moment with the batch.
void note_upgraded_members(const Environment& env, Transaction& tx);
// Returns kUnavailable if the kind needs that format and there are such members.
Status check_members_know(const Scope& s, const schema::KindInfo& kind);

}  // namespace kubus::store
