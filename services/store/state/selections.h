// What the selections contain (bus/selections.h). A record has a notice for its selection.
#pragma once

#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::store {

struct SelectionRule {
  std::string_view lane, group, resource;
  // Whether the change is in the lane. `before` is empty for a new object, `now` for a deleted one.
  bool (*contains)(const Object& before, const Object& now);
  // Returns what followers get of an object, with its metadata's name and revision. Null: all.
  Object (*slim)(const Object& object) = nullptr;
};

// Returns null if the kind has no selection.
const SelectionRule* selection_of(std::string_view group, std::string_view resource);

}  // namespace kubus::store
