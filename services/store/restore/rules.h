// For programs that work on a store's files: the rules of the index, and the keys of Secrets.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"
#include "services/common/host/secrets/keyring.h"
#include "services/store/state/loader.h"

namespace kubus::store {

// Returns the index terms that the executor would use (IndexedOf).
Indexed indexed_of(const schema::KindInfo& kind, ByteView object);

// kBadRequest: the file cannot be read, or is malformed.
Result<secrets::KeyRing> read_keys(const std::string& path);

}  // namespace kubus::store
