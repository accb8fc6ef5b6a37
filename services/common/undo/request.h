// Finds the changes that one request or one command made.
#pragma once

#include <cstdint>

#include "services/common/inquiry/events.h"
#include "services/common/inquiry/source.h"

namespace kubus::inquiry {

enum class UndoScope : uint8_t {
  kCommand,  // all requests of the same group (bus/kit/request_group.h), such as one `kubus apply`
  kRequest,
};

// Returns whether the change began or finished a deletion.
bool deletes(const kit::EventView& e);

// Returns the changes that belong to the one at `revision`, as far as the reader may see them:
// oldest first, without objects. A pause of ten seconds ends a command. kBadRequest: the revision
// is in the future; kExpired: it was compacted; kForbidden: the reader may not see it.
Result<Events> changes_with(Source& source, uint64_t revision, UndoScope scope);

}  // namespace kubus::inquiry
