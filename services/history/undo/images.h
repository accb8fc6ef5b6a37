// Finds the pushed images that an undo needs, and that are gone.
#pragma once

#include <vector>

#include "services/history/inquiry/source.h"
#include "services/history/undo/step.h"

namespace kubus::undo {

// Marks as lost the PushedImages whose files the nodes no longer keep, and the workloads that
// return with an image that is gone. Images that the reader may not list count as present.
Status note_lost_images(inquiry::Source& source, std::vector<UndoStep>* steps);

}  // namespace kubus::undo
