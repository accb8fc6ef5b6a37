// Removes from an undo what nobody has asked an unattended revert to destroy.
#pragma once

#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "services/controllers/guards/succession.h"
#include "services/history/undo/step.h"

namespace kubus::controllers::guard {

struct ExemptionInput {
  inquiry::Source& writer;
  inquiry::Source& cluster;  // with all rights; only a step's fate depends on what it reads
  const ObjectKey& guard;
  const inquiry::Events& command;
  const verdict::WatchList& watched;
  std::vector<Object> dependents;  // all claims, Guards and objects with owners
  const Succession& succession;
  // If a later command has built on the rest: the workloads that return, with what they name.
  const std::set<ObjectKey>& only;
  bool unconfirmed = false;                            // that is why it reverts
  std::optional<std::set<ObjectKey>> revertible = {};  // by a standing guard
};

// Turns into lost steps those that would overwrite a later change, or that would delete a claim,
// another writer's object, or what a remaining object uses. Drops those that the Guard has made.
// A patch goes on without the fields that can't return, and is marked as lost too.
Status exempt(const ExemptionInput& input, std::vector<undo::UndoStep>* steps);

// Whether exempt() wrote the note of a step. Its notes name no object.
bool is_exemption_note(std::string_view note);

// Whether two changes of an object have a field in common, other than the path `except`.
bool paths_overlap(const kit::EventView& a, const kit::EventView& b, std::string_view except = "");

}  // namespace kubus::controllers::guard
