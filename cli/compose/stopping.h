// Deletes objects of a Compose project, and prints a line for each.
#pragma once

#include "agents/machine/session/waiting.h"
#include "cli/compose/owned.h"
#include "cli/compose/scope.h"

namespace kubus::cli::compose {

// Deletes the services of the scope, waits until their Pods are gone, and deletes its claims. If it
// is for the whole project and no service remains, it also deletes what services share. The
// namespace is deleted only if the project created it and nothing is left in it.
Status stop(Session& session, const Place& place, const DownScope& scope, const Deadline& deadline,
            const schema::Registry& kinds);

Status await_end(Session& session, const Object& object, const Deadline& deadline);

}  // namespace kubus::cli::compose
