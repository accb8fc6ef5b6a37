// An undo or an import writes the managers of fields together with their values. As a manager of
// its own, it would conflict with the next apply.
#pragma once

#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/rollback.h"
#include "services/store/write/write.h"

namespace kubus::store {

// Makes the write keep the managedFields in `draft->now`, if it is one of these and has any.
inline void keep_given_managers(const Scope& s, Draft* draft) {
  std::string_view writer = text_of(s.op.field_manager());
  if (writer != patch::kUndoManager && writer != patch::kImportManager) return;
  auto given = patch::managers_of(draft->now);
  if (!given || given->empty()) return;
  draft->managers = *std::move(given);
  draft->manager = writer;
  draft->owned = true;
}

}  // namespace kubus::store
