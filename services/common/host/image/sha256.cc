#include "services/common/host/image/sha256.h"

#include <openssl/evp.h>

#include "schemas/lib/base/hex.h"

namespace kubus::agents {

std::string sha256(const std::string& text) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_Digest(text.data(), text.size(), digest, &size, EVP_sha256(), nullptr);
  return to_hex({digest, size});
}

}  // namespace kubus::agents
