// Asks the store who a reader is.
#pragma once

#include <string>

#include "services/history/inquiry/source.h"

namespace kubus::inquiry {

// Returns the name of the reader as a user of the API, or else as an actor on the bus. kForbidden:
// the source is a replay.
Result<std::string> name_of_reader(Source& source);

}  // namespace kubus::inquiry
