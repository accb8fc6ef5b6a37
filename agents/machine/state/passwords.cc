#include "agents/machine/state/passwords.h"

#include <crypt.h>
#include <openssl/rand.h>

#include "schemas/lib/base/hex.h"
#include "services/common/host/secrets/seal.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::machine {

std::string random_password() {
  unsigned char bytes[24];
  RAND_bytes(bytes, sizeof bytes);
  return to_hex(bytes);
}

Result<std::string> bcrypt_hash(const std::string& password) {
  constexpr unsigned long kLeastCost = 4;
  constexpr int kSaltBytes = 16;
  char random[kSaltBytes];
  RAND_bytes(reinterpret_cast<unsigned char*>(random), sizeof random);
  char salt[CRYPT_GENSALT_OUTPUT_SIZE];
  crypt_data data{};
  const char* hash = nullptr;
  if (crypt_gensalt_rn("$2b$", kLeastCost, random, sizeof random, salt, sizeof salt) != nullptr)
    hash = crypt_r(password.c_str(), salt, &data);
  if (hash == nullptr || hash[0] != '$')
    return Error(Code::kInternal, "this machine's libcrypt makes no bcrypt hashes");
  return std::string(hash);
}

Buffer encrypt_with(const std::string& password, const std::string& purpose,
                    const std::string& text, bus::Random& random) {
  secrets::Key key = secrets::key_of(secrets::sha256(as_bytes(password)), "");
  return secrets::seal(&key, {.cluster = purpose}, as_bytes(text), secrets::fresh_of(random));
}

std::optional<std::string> decrypt_with(const std::string& password, const std::string& purpose,
                                        ByteView encrypted) {
  secrets::KeyRing ring;
  ring.add_newest(secrets::key_of(secrets::sha256(as_bytes(password)), ""));
  // open() also accepts what isn't encrypted.
  auto header = secrets::header_of(encrypted);
  if (!header || header->key_id != ring.newest().id) return std::nullopt;
  auto text = secrets::open(ring, {.cluster = purpose}, encrypted);
  return text ? std::optional(std::string(as_text(*text))) : std::nullopt;
}

}  // namespace kubus::machine
