// What others have done to an object since the command that created it.
#pragma once

#include "services/history/inquiry/events.h"
#include "services/history/undo/step.h"

namespace kubus::undo {

// Whether a program has changed only the metadata. Operators put finalizers and annotations on the
// objects that they serve.
bool is_marking(const kit::EventView& change);

// For a step that deletes what `creation` has created: adds the fields that others have changed
// since as conflicts, unless they have their first value again.
Status add_later_work(inquiry::Source& source, const kit::EventView& creation, UndoStep* step);

}  // namespace kubus::undo
