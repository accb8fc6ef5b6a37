// The rights of standing guards, and the refusal of the values that they have reverted. An
// administrator is a person who may create RoleBindings in the namespace. Only the standing guard
// of an administrator reverts or refuses an administrator's change. Loop thread only.
#pragma once

#include <vector>

#include "services/store/guards/delegation.h"

namespace kubus::store {

// Returns kForbidden if the existing object's status.writer is an administrator, and the caller
// none.
Status check_not_overruling(const ObjectWrite& write, const Authorizer& authorizer,
                            const Roles& roles, const View& view);

// Call for each write and deletion of a StandingGuard. Records its writer. Returns kForbidden if
// the caller couldn't revert, or if it is an administrator's and the caller is none.
Status admit_standing_guard(const DelegatorWrite& standing, const Authorizer& authorizer,
                            const Roles& roles, const View& view);

// Call for a new Guard with spec.release. Adds the revisions to `status`, and exempts the release
// of an administrator. Returns kForbidden unless a StandingGuard creates it.
Status admit_guarded_release(const DelegatorWrite& guard, boost::json::object* status,
                             const Authorizer& authorizer, const Roles& roles, const View& view);

struct ContentWrite {
  ObjectWrite write;
  Object before, after;  // empty: the object doesn't exist
  std::string_view manager;
  bool dry_run = false;
  const Delegation* delegation = nullptr;
};
// Returns kForbidden if the write brings back what one of the namespace's `guards` has reverted.
Status refuse_reverted_values(const ContentWrite& change, const std::vector<Object>& guards,
                              const Authorizer& authorizer, const Roles& roles, const View& view);

}  // namespace kubus::store
