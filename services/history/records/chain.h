// The hash chain over all records, which detects alterations of the history. It starts as 32 zero
// bytes; for each record in order, chain = SHA-256(chain ‖ digest). The digest is the SHA-256 of
// the record, or the commitment of an encrypted body (services/common/host/secrets/seal.h).
#pragma once

#include <array>
#include <cstdint>

#include "schemas/lib/base/bytes.h"

namespace kubus::archive {

using Digest = std::array<uint8_t, 32>;
using Chain = std::array<uint8_t, 32>;

Digest digest_of(ByteView record);
Chain chain_next(const Chain& chain, const Digest& digest);
Chain chain_next(const Chain& chain, ByteView record);

}  // namespace kubus::archive
