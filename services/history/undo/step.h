// Plans how to undo the changes of a request, object by object. Pure.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <string>
#include <vector>

#include "bus/kit/feed.h"
#include "services/history/inquiry/fields.h"

namespace kubus::undo {

// Returns why a change needs no step because somebody else reverts or repeats it, as in "its owner
// replaces it"; "" : it must be undone. `direct`: the request made the change itself.
std::string handled_elsewhere(const kit::EventView& event, bool direct);

// An object before the first and after the last of the changes, and now. null: it doesn't exist.
struct ChangedObject {
  ObjectKey key;
  boost::json::value before, after, now;
  bool restored = false;  // an undo created the current object, so it has another uid
};

struct UndoStep {
  enum class Action : uint8_t { kPatch, kCreate, kDelete, kNothing };
  Action action = Action::kNothing;
  ObjectKey key;
  boost::json::value body;      // kPatch: a merge patch; kCreate: the object
  boost::json::value managers;  // the managedFields to write with `body`; null: none
  boost::json::array owners;    // former ownerReferences that are still to be restored
  std::string subresource;      // kPatch
  std::vector<inquiry::FieldChange>
      changes;              // kPatch: what the patch changes; of a Secret only the paths
  std::string uid;          // kPatch, kDelete: of the current object
  Revision revision;        // kPatch: the object's current revision
  size_t bytes = 0;         // kPatch: the approximate size of the object
  std::string note;         // kNothing: why; otherwise what is lost or else worth knowing
  bool lost = false;        // something that the request changed doesn't return
  bool by_compose = false;  // the object belongs to a Compose project
  // Fields that somebody changed since. If there are any, nothing is undone.
  std::vector<std::string> conflicts;
};

UndoStep plan_step(const ChangedObject& object);

// Makes the step a patch from `now` to `target`.
void set_patch(const boost::json::value& now, const boost::json::value& target, UndoStep* step);
// Returns a deleted object without what belonged to that instance: owners, node, uids.
boost::json::value recreated(const boost::json::value& before, const schema::KindInfo& kind);

UndoStep lost_step(ObjectKey key, std::string why);
// Returns the step without its action.
UndoStep nothing(UndoStep step, std::string why);
// Events of Secrets have the metadata instead of the object.
boost::json::value object_or_metadata(const kit::EventView& e);
std::string metadata_text(const boost::json::value& v, std::string_view key);
Revision revision_in(const boost::json::value& object);
// Removes the members `keys` of the object at `path`, if there is one.
void erase_members(boost::json::value* v, std::initializer_list<std::string_view> path,
                   std::initializer_list<std::string_view> keys);

// Returns whether the store creates the object with each namespace.
bool comes_with_namespace(const ObjectKey& key);
// Whether it is a CustomResourceDefinition.
bool is_definition(const ObjectKey& key);
// Returns whether components write objects of the resource to report the current state.
bool is_record(std::string_view resource);
// Returns whether the event adds a pushed image or moves a tag. No undo reverts that.
bool is_push(const kit::EventView& e);
// Returns whether the object is a Job or Pod that has run to its end.
bool has_finished(const schema::KindInfo& kind, const boost::json::value& object);
// Returns whether the object's controller creates it again.
bool returns_with_owner(const schema::KindInfo& kind, const boost::json::value& object);

// Orders the steps by dependency: creations first, deletions last. Objects that come and go with
// their namespace need no step. A removed machine doesn't return.
std::vector<UndoStep> ordered(std::vector<UndoStep> steps);

}  // namespace kubus::undo
