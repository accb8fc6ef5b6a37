// `kubus node failover`, and what the removal of a node must respect for it.
#pragma once

#include <string>

#include "cli/command/session.h"

namespace kubus::cli {

// Announces the loss, asks, switches the node's claims to their standbys, and waits for their Pods.
// A repeated call follows the moves of the first one.
Status fail_over_node(Session& session, const std::string& node, const Invocation& call);

// Returns kConflict if removing a working node would lose writes or the last copy of a claim.
Status review_standbys_for_removal(Session& session, const std::string& node, bool is_lost);

}  // namespace kubus::cli
