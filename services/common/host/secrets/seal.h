// Encryption at rest of confidential objects: AES-256-GCM with a key of the ring, bound to cluster
// and revision. The header has a commitment, SHA-256(salt ‖ body), in the clear. The hash chain
// covers the commitment, so it stays valid if the body is re-encrypted or purged. A value without
// this header is a plain body, as stores without keys write it. Pure; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"
#include "services/common/host/secrets/keyring.h"

namespace kubus::secrets {

using Digest = std::array<uint8_t, 32>;

// Precedes the ciphertext, which ends with a tag of 16 bytes. Little-endian.
struct SealedHeader {
  static constexpr uint8_t kSalted = 1;  // 16 bytes of salt precede the body
  static constexpr uint8_t kPurged = 2;  // values were purged; the commitment is the original's
  std::array<char, 8> magic{};
  uint64_t key_id = 0;  // 0: not encrypted, because the store had no keys
  Digest commitment{};
  uint8_t flags = 0;
  std::array<uint8_t, 3> reserved{};
  std::array<uint8_t, 12> nonce{};
};
static_assert(sizeof(SealedHeader) == 64);

// What a value is bound to: it can't be decrypted as that of another cluster or revision.
struct Place {
  std::string_view cluster;
  uint64_t revision = 0;
};

// Must never be used twice with a key.
struct Fresh {
  std::array<uint8_t, 16> salt{};
  std::array<uint8_t, 12> nonce{};
};
Fresh fresh_of(bus::Random& random);
// Returns the n-th of a seed, for jobs on other threads.
Fresh fresh_of(const Digest& seed, uint64_t n);
Digest seed_of(bus::Random& random);

// Returns nullopt for a plain body.
std::optional<SealedHeader> header_of(ByteView stored);
// Returns what the hash chain covers: the commitment, or the SHA-256 of a plain body.
Digest digest_of(ByteView stored);

// Encrypts a body. Without a key it gets a header and a commitment only.
Buffer seal(const Key* key, const Place& place, ByteView body, const Fresh& fresh);
// Returns the body of a stored value; plain bodies are returned unchanged. kInvalid: its key isn't
// in the ring, or it was altered or belongs to another place.
Result<Buffer> open(const KeyRing& ring, const Place& place, ByteView stored);
// Re-encrypts the body with the ring's newest key; the commitment stays.
Result<Buffer> reseal(const KeyRing& ring, const Place& place, ByteView stored, const Fresh& fresh);
// Replaces the body; the commitment stays.
Buffer replace(const KeyRing& ring, const Place& place, ByteView stored, ByteView body,
               const Fresh& fresh);
// Returns an unencrypted replacement for a missing body: its commitment, and `shown` as the body.
Buffer stand_in(const Digest& commitment, ByteView shown);
// Decrypts the body and compares it with its commitment.
Status check(const KeyRing& ring, const Place& place, ByteView stored);

}  // namespace kubus::secrets
