// Takes and lists LocalSnapshots for a person.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "agents/machine/session/waiting.h"
#include "cli/apply/applying.h"

namespace kubus::cli {

// Creates the snapshot, which `undo last` skips, and returns it once it is Ready. Deletes it if it
// fails or is late.
Result<Object> take_snapshot(Session& session, const std::string& ns,
                             const boost::json::object& manifest, const Deadline& deadline);

// Returns the namespace's snapshots, oldest first.
Result<std::vector<Object>> list_snapshots(Session& session, const std::string& ns);

// Returns the names of those that may have writes which a failover has lost.
Result<std::set<std::string>> with_lost_writes(Session& session, const std::string& ns,
                                               const std::vector<Object>& all);

// Whether the claim is bound in a pool. A user who may not read volumes can find that out.
bool can_have_snapshots(Session& session, const Object& claim);

}  // namespace kubus::cli
