// While a replicated store is upgraded, no object is written that an older member can't read.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Records with the batch which formats of kinds all members know. From then on a silent
// member prevents no write.
void note_upgraded_members(const Environment& env, Transaction& tx);
// Whether every member that can become the leader writes the lanes of selections.
bool members_write_selections(const Environment& env);
// Returns the highest version of a request that each of these members executes.
uint16_t members_request_version(const Environment& env);
// Whether every member knows GRPCRoutes and BackendTLSPolicies.
bool members_know_late_gateway_kinds(const Environment& env);
// Whether the selection of authorities is written. Once true, it stays so.
bool members_select_authorities(const Environment& env);
// Returns kUnavailable if a member may not know the kind.
Step check_members_know(Scope& s, Draft* draft);

}  // namespace kubus::store
