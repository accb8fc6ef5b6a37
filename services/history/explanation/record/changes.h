// The changes of one object, from its history.
#pragma once

#include <vector>

#include "services/history/explanation/record/reader.h"

namespace kubus::explanation {

// Returns who did what to which object and when, without fields. The start of a deletion counts as
// the deletion.
Change change_of(const kit::EventView& event);

// Returns the newest changes of a name, newest first, without those of the status. The fields of a
// creation are compared with the deleted object of the same name, if there was one. A node's taint
// is one field: "spec.taints[gpu]".
std::vector<Change> changes_of(Reader& reader, const ObjectKey& key);

// Whether blaming one of the changes and undoing it covers the other too.
bool belong_together(Reader& reader, const Change& a, const Change& b);

// Returns the newest version of a name, also of a deleted object.
Object last_version_of(Reader& reader, const ObjectKey& key);

}  // namespace kubus::explanation
