// The plan of `kubus undo`: the changes of a request, and the steps that undo them.
#pragma once

#include <string>
#include <vector>

#include "services/common/inquiry/events.h"
#include "services/common/inquiry/source.h"
#include "services/common/undo/step.h"

namespace kubus::inquiry {

struct Consequence {
  kit::EventView event;
  std::string handling;  // why it needs no step
};

struct UndoPlan {
  Events request;  // all changes of the request, oldest first
  std::vector<UndoStep> steps;
  std::vector<Consequence> consequences;  // that need no step
  bool conflicts = false;
};

// Reads everything again on each call. kExpired: the revision or the version before it was
// compacted. kBadRequest: events have no content of the object.
Result<UndoPlan> plan_undo(Source& source, uint64_t revision);

// Returns an atomic request with preconditions; it has no operation if there is nothing to do.
Result<wire::RequestT> request_of(const UndoPlan& plan, uint64_t revision);

}  // namespace kubus::inquiry
