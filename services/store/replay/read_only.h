// Permissions of a replay: the readers of the present may read the history, nobody may change it.
#pragma once

#include <memory>

#include "services/history/records/file/file.h"
#include "services/store/auth/authorizer.h"

namespace kubus::store {

// Returns kMethodNotAllowed for verbs that don't read, and kForbidden for what an excerpt lacks;
// otherwise the decision of `readers`.
std::unique_ptr<Authorizer> read_only(std::unique_ptr<Authorizer> readers,
                                      archive::FileHeader file);

}  // namespace kubus::store
