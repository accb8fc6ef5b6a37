// A Guard reverts the changes of the request that created it, with the rights of that request's
// sender. The store records both in the status. Loop thread only.
#pragma once

#include "services/store/guards/delegation.h"

namespace kubus::store {

// Call for each write and deletion of a Guard, after the fields have their owners. Fills the status
// of a new Guard, and records a confirmation. Returns kForbidden if the writer couldn't revert the
// changes, or if the caller may not change or confirm this Guard.
Status admit_guard(const DelegatorWrite& guard, const Authorizer& authorizer, const Roles& roles,
                   const View& view);

}  // namespace kubus::store
