// The part of nodes in a rotation.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agents/machine/session/session.h"

namespace kubus::machine {

// Returns the machines that have joined and aren't among `members`. kConflict: one has an earlier
// release.
Result<std::vector<std::string>> joined_nodes(Session& session,
                                              const std::vector<std::string>& members);

// Gives the nodes an order of node_order.h, and blocks until those that are Ready have carried it
// out. Returns the others, for which it waits in their Node. kTimeout names those that don't.
Result<std::vector<std::string>> order_nodes(Session& session, const char* order,
                                             const std::vector<std::string>& nodes,
                                             std::optional<bus::Duration> timeout);
// Removes the order. Failures are ignored: the order does no harm.
void withdraw_order(Session& session, const char* order, const std::vector<std::string>& nodes);

// Sets an annotation; an empty value removes it. It is no error if the object doesn't exist.
Status set_annotation(Session& session, const ObjectKey& key, std::string_view annotation,
                      const std::string& value);

}  // namespace kubus::machine
