// Ownership after a rollback of a Deployment. A rollback restores fields for those who set them in
// the first place: their next apply must change or remove the fields without a conflict.
#pragma once

#include "schemas/lib/patch/ownership.h"

namespace kubus::patch {

// The field manager of `kubus undo`, whose writes are rollbacks too.
inline constexpr std::string_view kUndoManager = "kubus-undo";
// The field manager of `kubus import`. Like an undo, it writes fields for their former managers.
inline constexpr std::string_view kImportManager = "kubus-import";

// Whether a JSON patch replaces the whole Pod template, as `kubectl rollout undo` and `kubus
// rollout undo` do.
bool is_rollback(const json::value& json_patch);

// Like note_update(), but gives each restored field of the template to the apply manager that owns
// the fields nearest to it. Fields without one such manager go to `who`.
void note_rollback(const schema::KindInfo& kind, Difference made, const Manager& who,
                   std::vector<Manager>* managers);

// The same for `kubectl apply` without --server-side, which keeps its last manifest in an
// annotation: adds the restored fields of the template to that manifest.
void update_last_applied(const schema::KindInfo& kind, const json::value& before,
                         json::value* after);

}  // namespace kubus::patch
