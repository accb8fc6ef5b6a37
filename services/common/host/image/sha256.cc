#include "services/common/host/image/sha256.h"

#include <openssl/evp.h>

#include <fstream>
#include <memory>

#include "schemas/lib/base/hex.h"
#include "services/common/host/os/files.h"

namespace kubus::agents {

std::string sha256(const std::string& text) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_Digest(text.data(), text.size(), digest, &size, EVP_sha256(), nullptr);
  return to_hex({digest, size});
}

Result<std::string> sha256_of_file(const std::string& path) {
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> hash(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  EVP_DigestInit(hash.get(), EVP_sha256());
  std::ifstream in(path, std::ios::binary);
  for (char part[1 << 14]; in.read(part, sizeof part).gcount() > 0;)
    EVP_DigestUpdate(hash.get(), part, static_cast<size_t>(in.gcount()));
  if (!in.eof()) return errno_error("can't read " + path);
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_DigestFinal(hash.get(), digest, &size);
  return to_hex({digest, size});
}

}  // namespace kubus::agents
