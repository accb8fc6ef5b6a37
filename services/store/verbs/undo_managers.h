// An undo restores the managers of fields together with their values. As a manager of its own, it
// would conflict with the next apply.
#pragma once

#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/rollback.h"
#include "services/store/write/write.h"

namespace kubus::store {

// Makes the write keep the managedFields in `draft->now`, if it is an undo and there are any.
inline void keep_managers_of_undo(const Scope& s, Draft* draft) {
  if (text_of(s.op.field_manager()) != patch::kUndoManager) return;
  auto given = patch::managers_of(draft->now);
  if (!given || given->empty()) return;
  draft->managers = *std::move(given);
  draft->manager = patch::kUndoManager;
  draft->owned = true;
}

}  // namespace kubus::store
