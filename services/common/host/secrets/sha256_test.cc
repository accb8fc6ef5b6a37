#include "services/common/host/secrets/sha256.h"

#include <gtest/gtest.h>
#include <openssl/evp.h>

namespace kubus::secrets {
namespace {

Digest by_evp(ByteView bytes) {
  Digest out;
  EVP_Digest(bytes.data(), bytes.size(), out.data(), nullptr, EVP_sha256(), nullptr);
  return out;
}

Buffer bytes_of(size_t size, uint8_t seed) {
  Buffer out(size);
  for (size_t i = 0; i < size; ++i) out[i] = static_cast<uint8_t>(seed + i * i * 7 + i / 11);
  return out;
}

TEST(Sha256, MatchesOpenSslForAllLengths) {
  for (size_t size = 0; size < 300; ++size) {
    Buffer a = bytes_of(size, 1);
    EXPECT_EQ(sha256(a), by_evp(a)) << size;
    EXPECT_EQ(sha256(ByteView(a).first(size / 3), ByteView(a).subspan(size / 3)), by_evp(a));
  }
}

}  // namespace
}  // namespace kubus::secrets
