// Records the writer and the changes of a Release, and lets one Release of an application work at
// a time. Loop thread only.
#pragma once

#include "services/store/guards/delegation.h"

namespace kubus::store {

// Call for each write and deletion of a Release, after the fields have their owners.
// kConflict: another Release of an application is at work, or has written since this one was
// planned; or this one has yielded to a later one, and wants to go on.
// kForbidden: it is an administrator's and runs, and the caller is no administrator.
Status admit_release(const DelegatorWrite& release, const Authorizer& authorizer,
                     const Roles& roles, const View& view);

// Whether the answer to a write lacks the object: the right to delete staged manifests shows none.
bool hides_manifests(const schema::KindInfo& kind, wire::Verb verb);

}  // namespace kubus::store
