// People from a provider of OpenID Connect and Users share the names in bindings. A User has
// precedence, from the revision of its creation on.
#pragma once

#include "schemas/lib/base/result.h"
#include "services/store/state/view.h"

namespace kubus::wire {
struct Identity;
}

namespace kubus::store {

// Returns kUnauthorized if the identity is from a provider and has the name of a User. It may be
// null.
Status check_provider_name(const wire::Identity* identity, const View& view);

}  // namespace kubus::store
