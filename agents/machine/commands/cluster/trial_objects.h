// Adapts the objects of a backup to a trial, before any Pod starts in it.
#pragma once

#include <string>

#include "agents/machine/session/session.h"

namespace kubus::machine::commands {

// Makes `node` stand in for all nodes of the backup, and their Pods start anew. Suspends the
// CronJobs. Deletes what depends on the outside: admission checks, and the reports of backups.
Status adapt_objects_to_trial(Session& session, const std::string& node);

}  // namespace kubus::machine::commands
