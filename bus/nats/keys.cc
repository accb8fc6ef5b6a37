#include "bus/nats/keys.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <boost/crc.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/check.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::bus {
namespace {

constexpr std::string_view kBase32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
constexpr int kLetterBits = 5, kByteBits = 8;
constexpr size_t kKeyBytes = 32, kSignatureBytes = 64, kKeyLetters = 56;

// Regroups bits. Those that fill no group are dropped.
Buffer regroup(ByteView groups, int from_bits, int to_bits) {
  Buffer out;
  uint32_t held = 0;
  int count = 0;
  for (uint8_t group : groups) {
    held = held << from_bits | group;
    for (count += from_bits; count >= to_bits;) {
      count -= to_bits;
      out.push_back(static_cast<uint8_t>(held >> count & ((1U << to_bits) - 1)));
    }
  }
  return out;
}

// An nkey is the use, the key and a checksum of both, in base32.
std::string nkey_of(Key::Use use, ByteView key) {
  constexpr unsigned kChecksumBits = 16, kPolynomial = 0x1021;
  Buffer bytes{static_cast<uint8_t>((static_cast<char>(use) - 'A') << (kByteBits - kLetterBits))};
  bytes.insert(bytes.end(), key.begin(), key.end());
  auto checksum =
      boost::crc<kChecksumBits, kPolynomial, 0, 0, false, false>(bytes.data(), bytes.size());
  bytes.push_back(static_cast<uint8_t>(checksum));
  bytes.push_back(static_cast<uint8_t>(checksum >> kByteBits));
  std::string out;
  for (uint8_t letter : regroup(bytes, kByteBits, kLetterBits)) out += kBase32[letter];
  return out;
}

}  // namespace

Key::Key(Use use, std::string_view secret, std::string_view name) {
  std::array<uint8_t, kKeyBytes> seed{}, key{};
  size_t size = key.size();
  KUBUS_CHECK(HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
                   as_bytes(name).data(), name.size(), seed.data(), nullptr) != nullptr);
  key_.reset(EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, seed.data(), seed.size()),
             EVP_PKEY_free);
  KUBUS_CHECK(key_ && EVP_PKEY_get_raw_public_key(key_.get(), key.data(), &size) == 1);
  public_text_ = nkey_of(use, key);
}

Buffer Key::sign(std::string_view text) const {
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> signer(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  Buffer out(kSignatureBytes);
  size_t size = out.size();
  KUBUS_CHECK(EVP_DigestSignInit(signer.get(), nullptr, nullptr, nullptr, key_.get()) == 1);
  KUBUS_CHECK(EVP_DigestSign(signer.get(), out.data(), &size, as_bytes(text).data(), text.size()) ==
              1);
  return out;
}

std::string Key::jwt(boost::json::object claims) const {
  claims["iss"] = public_text_;
  std::string text = codec::base64url(as_bytes(R"({"typ":"JWT","alg":"ed25519-nkey"})")) + "." +
                     codec::base64url(as_bytes(boost::json::serialize(claims)));
  return text + "." + codec::base64url(sign(text));
}

bool is_user_key(std::string_view text) {
  if (text.size() != kKeyLetters || text.find_first_not_of(kBase32) != text.npos) return false;
  Buffer letters;
  for (char letter : text) letters.push_back(static_cast<uint8_t>(kBase32.find(letter)));
  Buffer bytes = regroup(letters, kLetterBits, kByteBits);
  return nkey_of(Key::Use::kUser, ByteView(bytes).subspan(1, kKeyBytes)) == text;
}

}  // namespace kubus::bus
