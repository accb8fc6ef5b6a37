// Warnings about fields that a write names, but that may not last.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Runs before the rules of the kind, which drop some of them.
Step warn_of_lost_fields(Scope& s, Draft* draft);

}  // namespace kubus::store
