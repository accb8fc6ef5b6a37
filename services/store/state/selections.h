// What the selections contain (bus/selections.h). A record has a notice for its selection.
#pragma once

#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::store {

struct SelectionRule {
  std::string_view lane, group, resource;
  // Whether the change is in the lane. `before` is empty for a new object, `now` for a deleted one.
  bool (*contains)(const Object& before, const Object& now);
  // Returns what followers get of an object, with its metadata's name and revision. Null: all.
  Object (*slim)(const Object& object) = nullptr;
  // The actor that needs no more than that, and gets slim objects in its lists, too. May be empty.
  std::string_view reader = {};
};

// Returns null if the kind has no selection.
const SelectionRule* selection_of(std::string_view group, std::string_view resource);
// Whether the actor may see only the ConfigMaps with the key ca.crt, and only that key and ca.crl.
bool lists_authorities(std::string_view actor, const schema::KindInfo& kind);
// Makes the items of a list slim if the actor is the reader of the kind's selection.
void slim_items(std::string_view actor, const schema::KindInfo& kind, std::vector<Payload>* items);

}  // namespace kubus::store
