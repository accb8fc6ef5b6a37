// Undo, for the CLI, the HTTPS API and `why`. Everything is read and written with the rights of the
// source's reader. No plan, text or JSON shows a value of a Secret.
//
//   auto plan = plan_undo(source, revision);
//   Status checked = dry_run_undo(source, &*plan);
//   bool safe = checked && has_steps(*plan) && check_complete(*plan, "it can't be undone");
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <string>

#include "services/history/undo/plan.h"

namespace kubus::undo {

// Returns the revision of the latest change that a person made to an object, also to a deleted one.
// If the reader is a program, only its own changes count instead. kNotFound: there is none.
Result<uint64_t> last_change_by_person(inquiry::Source& source, const ObjectKey& key);
// The same for all objects that the reader may see in a namespace; "" : in the cluster.
Result<uint64_t> last_change_by_person_in(inquiry::Source& source, const std::string& ns);

// Returns whether the plan writes anything.
bool has_steps(const UndoPlan& plan);

// Sends the plan as a dry run. A step that the store refuses, for example for a missing right,
// loses its action and becomes `lost`, with the reason as its note. If objects have changed since
// the plan was made, replaces the plan. kConflict names the fields that somebody changed since.
Status dry_run_undo(inquiry::Source& source, UndoPlan* plan);

// Executes the plan, treating refusals and changes as dry_run_undo() does, and sets `undone_at`. It
// is one atomic request if it fits into one. After an error, a new plan has the remaining steps.
// Success doesn't mean that everything returned: call check_complete().
Status execute_undo(inquiry::Source& source, UndoPlan* plan);

// A write that succeeds or fails together with each request of an undo.
struct UndoCompanion {
  // `ends`: no step is left for a later request.
  std::function<std::unique_ptr<wire::OperationT>(bool ends)> operation;
  std::function<void(Revision)> written;
};
// As execute_undo(), but returns the store's error if the plan is outdated or the companion fails.
Status execute_undo_once(inquiry::Source& source, UndoPlan* plan, const UndoCompanion& companion);

// Returns kConflict if a step is `lost`. The message is `outcome` and a line for each such step.
Status check_complete(const UndoPlan& plan, const std::string& outcome);

// Returns how the step can widen somebody's access; "" if it can't. Such a step must always be
// shown.
std::string_view access_warning(const UndoStep& step);

struct UndoStyle {
  bool all = false;  // every step, field, change and consequence
  bool color = false;
  int64_t now_ns = 0;
  // Sums up the changes of a step in its line, in place of a line for each.
  std::string (*summary)(const std::vector<inquiry::FieldChange>&) = nullptr;
};
// Returns the change in a line, then the steps. Lost steps are left to check_complete().
std::string undo_text(const UndoPlan& plan, const UndoStyle& style);

// Returns {"revision", "author", "time", "revisions": […], "steps": […], "unchecked": […],
// "conflicts": bool, "complete": bool, "undoneAt" (after an execution)}. A step is {"action":
// "create" | "patch" | "delete" | "none", "apiVersion", "kind", "namespace", "name", "changes":
// [{"path", "before", "after"}], "note", "lost": bool, "conflicts": [path…], "warning" (if any)}.
// Changes of Secrets have only paths. "warnings" has sentences about Helm, GitOps and the
// dependents of old deletions, if any. "dataLosses" has one for each volume or Queue that the plan
// destroys or exposes, if any. "files" is UndoPlan::files, if any.
boost::json::object undo_json(const UndoPlan& plan);

}  // namespace kubus::undo
