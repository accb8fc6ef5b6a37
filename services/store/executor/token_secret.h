// Fills Secrets of the type kubernetes.io/service-account-token.
#pragma once

#include "services/store/executor/write.h"

namespace kubus::store {

// Adds a token, the CA and the namespace to the draft if it is such a Secret and its account
// exists. Only for changes of an existing object: the answer to a create would show the token to a
// client that can't read Secrets. A controller sends the first change.
Status fill_token_secret(Scope& s, Draft* draft);

}  // namespace kubus::store
