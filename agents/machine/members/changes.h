// Adds and removes the members of a replicated control plane.
#pragma once

#include <string>

#include "agents/machine/session/session.h"
#include "agents/machine/session/waiting.h"

namespace kubus::machine {

// Makes a single control plane the first member of a replicated one, which restarts its components.
// Does nothing if it is replicated. kBadRequest: it can't be, or has another `api_address` already.
Status replicate(Session& session, const ClusterConfig& config, const std::string& api_address);

// The part of that before the restart, for a cluster that doesn't run. Doesn't check the address.
Status prepare_first_member(const Layout& layout, const ClusterConfig& config,
                            const std::string& api_address);
// Gives this member another shared address, or none, and restarts its components.
Status change_api_address(Session& session, const std::string& address);

// Blocks until this machine's member votes and follows the leader. Returns false if the members
// that respond are no majority.
Result<bool> await_own_member(Session& session, const Deadline& deadline);

// kBadRequest: it is this machine, which would stop in the middle of its removal.
Status check_removable(const Layout& layout, const std::string& name);
// Removes another machine's member, and blocks until that machine has stopped. Returns whether
// there was such a member.
Result<bool> remove_member(Session& session, const std::string& name);

// Restarts this machine as the only member. kConflict: the store has a leader, or a member with
// newer changes responds.
Status recover_alone(Session& session);

}  // namespace kubus::machine
