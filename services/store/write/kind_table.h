// What follows from a change of a CustomResourceDefinition in the same batch: its CustomKind, the
// names of other definitions, and the end of its objects.
#pragma once

#include "services/store/write/write.h"

namespace kubus::store {

// Call before a definition is marked or removed: adds the finalizer if it has objects.
void begin_definition_delete(const Scope& s, json::object& definition);

// A stage after emit; it ignores other kinds. kConflict: the definition was removed by force and
// has too many objects to delete at once; kForbidden: no number is left for a new kind.
Step follow_definition(Scope& s, Draft* definition);

}  // namespace kubus::store
