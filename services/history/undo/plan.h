// The plan of an undo: the changes of a command, and the steps that undo them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "services/history/inquiry/events.h"
#include "services/history/inquiry/source.h"
#include "services/history/undo/request.h"
#include "services/history/undo/step.h"

namespace kubus::undo {

struct Consequence {
  kit::EventView event;
  std::string handling;  // why it needs no step
};

struct UndoPlan {
  uint64_t revision = 0;  // that was asked for; of kAuthor, the last
  UndoScope scope = UndoScope::kCommand;
  inquiry::Events request;  // all changes of the command, oldest first, without objects
  std::vector<UndoStep> steps;
  std::vector<Consequence> consequences;  // that need no step
  // Resources that the reader may not list, and that may have had dependents of a deleted object.
  std::vector<std::string> unchecked;
  std::vector<std::string> data_losses;  // a sentence for each volume or Queue
  // If the steps revert files: a sentence for each claim. Such a plan is sent entirely or not at
  // all.
  std::vector<std::string> files;
  bool has_old_deletion = false;  // its dependents are unknown, because its state was compacted
  bool conflicts = false;
  Revision undone_at;  // of the last write of an execution; 0: nothing was written
};

// Compares the state before the command with the current one, so a plan has only the steps that are
// still needed. An object whose earlier version can't be read gets a `lost` step. Fails like
// changes_with().
Result<UndoPlan> plan_undo(inquiry::Source& source, uint64_t revision,
                           UndoScope scope = UndoScope::kCommand);
// The same for the result of changes_by(). What others changed between these changes stays; it is a
// conflict if they overwrote one of them.
Result<UndoPlan> plan_undo_all(inquiry::Source& source, inquiry::Events changes);

// The same for known changes of one request. `review` can turn steps into lost ones, before the
// plan decides whether namespaces and definitions can be deleted.
using UndoReview = std::function<Status(std::vector<UndoStep>*)>;
Result<UndoPlan> plan_undo_of(inquiry::Source& source, inquiry::Events changes,
                              const UndoReview& review);

}  // namespace kubus::undo
