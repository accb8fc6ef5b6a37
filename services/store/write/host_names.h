// Keeps a host name with the first namespace that serves it.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// kForbidden: an Ingress, a Gateway or a route gets a host of another namespace. Without the
// setting exclusiveHosts, that is only a warning. Notes the shared hosts in hosts::kBorrowed.
Step check_host_names(Scope& s, Draft* draft);

}  // namespace kubus::store
