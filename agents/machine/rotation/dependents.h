// What breaks when the old key of a rotation is dropped.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/session/session.h"
#include "agents/machine/state/rotations.h"

namespace kubus::machine {

// Returns a text for people, with a remedy for each kind of credential. `absent`: the nodes that
// haven't taken part.
Result<std::string> describe_dependents(Session& session, const Rotation& rotation,
                                        const std::vector<std::string>& absent);

// Returns the Secrets that hold tokens of service accounts.
Result<kit::Page> list_token_secrets(Session& session);

}  // namespace kubus::machine
