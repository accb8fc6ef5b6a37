#include "services/common/host/secrets/seal.h"

#include <openssl/evp.h>

#include <algorithm>
#include <cstring>
#include <memory>

#include "schemas/lib/base/check.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::secrets {
namespace {

// No FlatBuffer starts with these bytes: as its first offset, they would exceed any object's size.
constexpr std::array<char, 8> kMagic = {'K', 'S', 'E', 'A', 'L', 'E', 'D', '1'};
constexpr size_t kSaltBytes = 16, kTagBytes = 16;

using Cipher = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

int length(size_t size) {
  return static_cast<int>(size);
}

// Returns the additional authenticated data: header and place.
Buffer bound_to(const SealedHeader& header, const Place& place) {
  Buffer out(sizeof header + sizeof place.revision + place.cluster.size());
  std::memcpy(out.data(), &header, sizeof header);
  std::memcpy(out.data() + sizeof header, &place.revision, sizeof place.revision);
  std::copy(place.cluster.begin(), place.cluster.end(),
            out.begin() + sizeof header + sizeof place.revision);
  return out;
}

void encrypt(const Key& key, const SealedHeader& header, const Place& place, uint8_t* text,
             size_t size) {
  Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  Buffer bound = bound_to(header, place);
  int n = 0;
  bool ok = cipher &&
            EVP_EncryptInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, key.bytes.data(),
                               header.nonce.data()) == 1 &&
            EVP_EncryptUpdate(cipher.get(), nullptr, &n, bound.data(), length(bound.size())) == 1 &&
            EVP_EncryptUpdate(cipher.get(), text, &n, text, length(size)) == 1 &&
            EVP_EncryptFinal_ex(cipher.get(), text + size, &n) == 1 &&
            EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes, text + size) == 1;
  KUBUS_CHECK(ok);
}

bool decrypt(const Key& key, const SealedHeader& header, const Place& place, uint8_t* text,
             size_t size, ByteView tag) {
  Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  Buffer bound = bound_to(header, place);
  int n = 0;
  return cipher &&
         EVP_DecryptInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, key.bytes.data(),
                            header.nonce.data()) == 1 &&
         EVP_DecryptUpdate(cipher.get(), nullptr, &n, bound.data(), length(bound.size())) == 1 &&
         EVP_DecryptUpdate(cipher.get(), text, &n, text, length(size)) == 1 &&
         EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes,
                             const_cast<uint8_t*>(tag.data())) == 1 &&
         EVP_DecryptFinal_ex(cipher.get(), text + size, &n) == 1;
}

Buffer write(const Key* key, const Place& place, SealedHeader header, ByteView salt, ByteView body,
             const Fresh& fresh) {
  header.magic = kMagic;
  header.key_id = key == nullptr ? 0 : key->id;
  header.nonce = fresh.nonce;
  size_t size = salt.size() + body.size();
  Buffer out(sizeof header + size + kTagBytes);
  std::memcpy(out.data(), &header, sizeof header);
  uint8_t* text = out.data() + sizeof header;
  std::copy(salt.begin(), salt.end(), text);
  std::copy(body.begin(), body.end(), text + salt.size());
  if (key != nullptr) encrypt(*key, header, place, text, size);
  return out;
}

// Returns the salt, if there is one, and the body.
Result<Buffer> text_of(const KeyRing& ring, const Place& place, const SealedHeader& header,
                       ByteView stored) {
  ByteView text = stored.subspan(sizeof header, stored.size() - sizeof header - kTagBytes);
  Buffer out(text.begin(), text.end());
  size_t salt = (header.flags & SealedHeader::kSalted) != 0 ? kSaltBytes : 0;
  std::string what = "the confidential body of revision " + std::to_string(place.revision);
  if (out.size() < salt) return Error(Code::kInvalid, what + " is malformed");
  if (header.key_id == 0) return out;
  const Key* key = ring.find(header.key_id);
  if (key == nullptr)
    return Error(Code::kInvalid,
                 what + " is encrypted with key " + id_text(header.key_id) +
                     (ring.empty() ? ", and no keys are configured" : ", which isn't configured"));
  out.reserve(out.size() + kTagBytes);
  if (!decrypt(*key, header, place, out.data(), out.size(), stored.last(kTagBytes)))
    return Error(
        Code::kInvalid,
        what + " can't be decrypted: it was altered, or belongs to another cluster or revision");
  return out;
}

}  // namespace

Fresh fresh_of(bus::Random& random) {
  return fresh_of(seed_of(random), 0);
}
Fresh fresh_of(const Digest& seed, uint64_t n) {
  Digest hash = sha256(seed, {reinterpret_cast<const uint8_t*>(&n), sizeof n});
  Fresh out;
  std::copy_n(hash.begin(), out.salt.size(), out.salt.begin());
  std::copy_n(hash.begin() + kSaltBytes, out.nonce.size(), out.nonce.begin());
  return out;
}
Digest seed_of(bus::Random& random) {
  Digest out;
  for (size_t at = 0; at < out.size(); at += sizeof(uint64_t)) {
    uint64_t word = random.next();
    std::memcpy(out.data() + at, &word, sizeof word);
  }
  return out;
}

std::optional<SealedHeader> header_of(ByteView stored) {
  SealedHeader header;
  if (stored.size() < sizeof header + kTagBytes) return std::nullopt;
  std::memcpy(&header, stored.data(), sizeof header);
  return header.magic == kMagic ? std::optional(header) : std::nullopt;
}

Digest digest_of(ByteView stored) {
  auto header = header_of(stored);
  return header ? header->commitment : sha256(stored);
}

Buffer seal(const Key* key, const Place& place, ByteView body, const Fresh& fresh) {
  SealedHeader header;
  header.flags = SealedHeader::kSalted;
  header.commitment = sha256(fresh.salt, body);
  return write(key, place, header, fresh.salt, body, fresh);
}

Result<Buffer> open(const KeyRing& ring, const Place& place, ByteView stored) {
  auto header = header_of(stored);
  if (!header) return Buffer(stored.begin(), stored.end());
  auto text = text_of(ring, place, *header, stored);
  if (text && (header->flags & SealedHeader::kSalted) != 0)
    text->erase(text->begin(), text->begin() + kSaltBytes);
  return text;
}

Result<Buffer> reseal(const KeyRing& ring, const Place& place, ByteView stored,
                      const Fresh& fresh) {
  auto header = header_of(stored);
  SealedHeader next;
  next.commitment = digest_of(stored);
  if (!header) return write(&ring.newest(), place, next, {}, stored, fresh);
  auto text = text_of(ring, place, *header, stored);
  if (!text) return text;
  next.flags = header->flags;
  return write(&ring.newest(), place, next, {}, *text, fresh);
}

Buffer replace(const KeyRing& ring, const Place& place, ByteView stored, ByteView body,
               const Fresh& fresh) {
  SealedHeader next;
  next.flags = SealedHeader::kPurged;
  next.commitment = digest_of(stored);
  return write(ring.empty() ? nullptr : &ring.newest(), place, next, {}, body, fresh);
}

Buffer stand_in(const Digest& commitment, ByteView shown) {
  SealedHeader header;
  header.flags = SealedHeader::kPurged;
  header.commitment = commitment;
  return write(nullptr, {}, header, {}, shown, {});
}

Status check(const KeyRing& ring, const Place& place, ByteView stored) {
  auto header = header_of(stored);
  if (!header) return {};
  auto text = text_of(ring, place, *header, stored);
  if (!text) return text.error();
  bool fits = (header->flags & SealedHeader::kPurged) != 0 || sha256(*text) == header->commitment;
  if (fits) return {};
  return Error(Code::kInvalid, "the confidential body of revision " +
                                   std::to_string(place.revision) +
                                   " doesn't match its commitment");
}

}  // namespace kubus::secrets
