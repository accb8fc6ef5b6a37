// The stages for confined namespaces (docs/reference/confinement.md).
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Keeps a Namespace confined, with a warning, if a whole manifest only omits the label.
Step keep_confinement(Scope& s, Draft* draft);
// kForbidden: the write lifts a rule of a Namespace, and the writer is no administrator.
Step check_lifting(Scope& s, Draft* draft);
// kForbidden: the write breaks a rule of its namespace, whoever sends it. An object that broke the
// rule before can still be changed in other fields.
Step check_confined(Scope& s, Draft* draft);

}  // namespace kubus::store
