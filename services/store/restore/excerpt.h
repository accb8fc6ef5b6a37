// Loads the export of one namespace into tables.
#pragma once

#include "schemas/lib/schema/registry.h"
#include "services/history/records/file/file.h"
#include "services/store/engine/engine.h"

namespace kubus::store {

// Fills the empty engine with a history that can only be read. It has the file's revisions, and
// between them changes of one Lease that is in no valid namespace. kInvalid: the file is damaged.
// Blocks.
Status load_excerpt(archive::FileReader& file, Engine* engine, const schema::Registry& kinds);

}  // namespace kubus::store
