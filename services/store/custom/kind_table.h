// What follows from a change of a CustomResourceDefinition in the same batch: its CustomKind, the
// names of other definitions, and the end of its objects.
#pragma once

#include "services/store/executor/write.h"

namespace kubus::store {

// Call before a definition is marked or removed: adds the finalizer if it has objects.
void begin_definition_delete(const Scope& s, json::object& definition);

// Call after the change was added to the batch. kConflict: the definition was removed by force and
// has too many objects to delete at once; kForbidden: no number is left for a new kind.
Status follow_definition(const Scope& s, ChangeType type, const Draft& definition, Revision at);

}  // namespace kubus::store
