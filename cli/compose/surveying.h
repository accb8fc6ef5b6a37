// Reads what the translation of a project must know about its cluster.
#pragma once

#include "cli/compose/owned.h"

namespace kubus::cli::compose {

// Sets project->facts, without images. kConflict: it is unclear whether the project has used a
// volume of another project.
Status read_cluster_facts(Session& session, const Place& place, Project* project);

}  // namespace kubus::cli::compose
