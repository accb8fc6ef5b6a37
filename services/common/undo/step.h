// Plans how to undo the changes of a request, object by object. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <vector>

#include "bus/kit/feed.h"
#include "services/common/inquiry/fields.h"

namespace kubus::inquiry {

// Returns why a change needs no step because somebody else reverts or repeats it, as in "its owner
// replaces it"; "" : it must be undone. `direct`: the request made the change itself.
std::string handled_elsewhere(const kit::EventView& event, bool direct);

// An object before the first and after the last of the changes, and now. null: it doesn't exist.
struct ChangedObject {
  ObjectKey key;
  boost::json::value before, after, now;
};

struct UndoStep {
  enum class Action : uint8_t { kPatch, kCreate, kDelete, kNothing };
  Action action = Action::kNothing;
  ObjectKey key;
  boost::json::value body;           // kPatch: a merge patch; kCreate: the object
  std::vector<FieldChange> changes;  // kPatch: what the patch changes
  std::string uid;                   // kPatch, kDelete: of the current object
  Revision revision;                 // kPatch: the object's current revision
  std::string note;                  // kNothing: why; otherwise what is lost
  bool lost = false;                 // something that the request removed doesn't return
  // Fields that somebody changed since. If there are any, nothing is undone.
  std::vector<std::string> conflicts;
};

UndoStep plan_step(const ChangedObject& object);

// Returns the step without its action.
UndoStep nothing(UndoStep step, std::string why);
std::string metadata_text(const boost::json::value& v, std::string_view key);
// Removes the members `keys` of the object at `path`, if there is one.
void erase_members(boost::json::value* v, std::initializer_list<std::string_view> path,
                   std::initializer_list<std::string_view> keys);

// Returns whether the object is a Job or Pod that has run to its end.
bool has_finished(const schema::KindInfo& kind, const boost::json::value& object);
// Returns whether the object's controller creates it again.
bool returns_with_owner(const schema::KindInfo& kind, const boost::json::value& object);

// Orders the steps by dependency: creations first, deletions last. Objects that come and go with
// their namespace need no step.
std::vector<UndoStep> ordered(std::vector<UndoStep> steps);

}  // namespace kubus::inquiry
