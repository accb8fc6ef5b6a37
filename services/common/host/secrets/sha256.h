// SHA-256 in one call. Pure; any thread.
#pragma once

#include "schemas/lib/base/bytes.h"
#include "services/common/host/secrets/seal.h"

namespace kubus::secrets {

// Returns the hash of `a` followed by `b`.
Digest sha256(ByteView a, ByteView b = {});

}  // namespace kubus::secrets
