#include "services/common/host/secrets/sha256.h"

// Not EVP: it looks up the algorithm and allocates a context for each digest, which takes longer
// than hashing the 64 bytes of a chain.
#include <openssl/sha.h>

namespace kubus::secrets {

Digest sha256(ByteView a, ByteView b) {
  Digest out;
  SHA256_CTX context;
  SHA256_Init(&context);
  SHA256_Update(&context, a.data(), a.size());
  SHA256_Update(&context, b.data(), b.size());
  SHA256_Final(out.data(), &context);
  return out;
}

}  // namespace kubus::secrets
