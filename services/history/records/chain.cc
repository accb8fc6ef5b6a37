#include "services/history/records/chain.h"

#include "services/common/host/secrets/seal.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::archive {

Digest digest_of(ByteView record) {
  return secrets::digest_of(record);
}

Chain chain_next(const Chain& chain, const Digest& digest) {
  return secrets::sha256(chain, digest);
}

Chain chain_next(const Chain& chain, ByteView record) {
  return chain_next(chain, digest_of(record));
}

}  // namespace kubus::archive
