// Removes from an undo what nobody has asked an unattended revert to destroy.
#pragma once

#include <string_view>
#include <vector>

#include "services/controllers/guards/watched.h"
#include "services/history/undo/step.h"

namespace kubus::controllers::guard {

struct SparingInput {
  inquiry::Source& writer;
  inquiry::Source& cluster;  // with all rights; only a step's fate depends on what it reads
  const ObjectKey& guard;
  const inquiry::Events& command;
  const WatchList& watched;
  std::vector<Object> dependents;  // all claims, Guards and objects with owners
};

// Turns into lost steps those that would overwrite a later change, or that would delete a claim,
// another writer's object, or what a remaining object uses. Drops those that the Guard has made.
Status spare(const SparingInput& input, std::vector<inquiry::UndoStep>* steps);

// Whether spare() wrote the note of a step. Its notes name no object.
bool is_sparing_note(std::string_view note);

// Whether two changes of an object have a field in common.
bool paths_overlap(const kit::EventView& a, const kit::EventView& b);

}  // namespace kubus::controllers::guard
