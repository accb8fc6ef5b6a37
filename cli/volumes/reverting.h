// Returns claims to snapshots: alone, and together with an undo.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/session/waiting.h"
#include "cli/command/session.h"
#include "services/history/undo/plan.h"

namespace kubus::cli {

// Returns the creation of a VolumeRevert. `workloads` may be in any namespace.
UndoStep revert_step(Session& session, const Object& snapshot,
                     const std::vector<ObjectKey>& workloads);
// Returns a sentence for each claim of the snapshot, and for each Pod that nothing will replace.
std::vector<std::string> revert_sentences(Session& session, const Object& snapshot);
// kBadRequest: the claim has none.
Result<Object> latest_revert(Session& session, const std::string& ns, const std::string& claim);
// Prints its progress until its Pods are ready. kConflict: it has failed.
Status await_revert(Session& session, const ObjectKey& key, const Deadline& deadline, FILE* out);

// Returns the revision, or that of the guarded command if a Guard made the change.
Result<uint64_t> revision_behind_guard(Session& session, uint64_t revision);
// Adds the reverts to the files from before the plan's command. kNotFound: no snapshot has them.
Status add_reverts(Session& session, bool is_last, UndoPlan* plan);
// For a plan without files, returns a line for each claim that --with-data would revert.
std::string hint_at_data(Session& session, const UndoPlan& plan);
// Plans the objects of such a plan again, and keeps its steps for files.
Status renew_steps(Session& session, UndoPlan* plan);

}  // namespace kubus::cli
