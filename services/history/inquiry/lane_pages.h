// Reads a range of a lane, page by page.
#pragma once

#include <functional>

#include "services/history/inquiry/events.h"
#include "services/history/inquiry/spans.h"

namespace kubus::inquiry {

// Calls `take` with each event, oldest first, until it returns an error.
Status each_event(Source& source, const bus::LaneId& lane, EventSpan range,
                  const std::function<Status(const kit::EventView&)>& take,
                  bool with_objects = false);

}  // namespace kubus::inquiry
