// What a backup doesn't hold, so that nobody learns of it at the restore.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/session/session.h"

namespace kubus::machine {

// Returns a line for each sort of data that the cluster has and a backup lacks, and one if the keys
// that open it aren't saved. `volumes`: the backup names the claims itself.
Result<std::vector<std::string>> omissions_of_backup(Session& session, bool volumes);

}  // namespace kubus::machine
