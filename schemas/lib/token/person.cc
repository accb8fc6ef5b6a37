#include "schemas/lib/token/person.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <boost/json/value.hpp>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::token {
namespace {

constexpr std::string_view kPersonPrefix = "kubus~";
constexpr size_t kMaxPersonToken = 512;

std::string stored_digest(const Object& user) {
  const boost::json::value spec = codec::part_to_value(user.kind(), user.bytes(), "spec");
  const auto* digest = spec.is_object() ? spec.get_object().if_contains("tokenDigest") : nullptr;
  return digest != nullptr && digest->is_string() ? std::string(digest->get_string()) : "";
}

}  // namespace

std::string person_token(std::string_view name, std::string_view secret) {
  return std::string(kPersonPrefix).append(name).append("~").append(secret);
}

std::string_view person_of(std::string_view token) {
  if (!token.starts_with(kPersonPrefix) || token.size() > kMaxPersonToken) return "";
  token.remove_prefix(kPersonPrefix.size());
  size_t end = token.find('~');
  return end == std::string_view::npos ? "" : token.substr(0, end);
}

std::string digest_of(std::string_view token) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  SHA256(as_bytes(token).data(), token.size(), digest);
  return to_hex(digest);
}

bool has_digest(const Object& user, std::string_view digest) {
  std::string stored = stored_digest(user);
  return !user.terminating() && !stored.empty() && stored.size() == digest.size() &&
         CRYPTO_memcmp(stored.data(), digest.data(), stored.size()) == 0;
}

bool is_person(const Object& user) {
  return !stored_digest(user).empty();
}

}  // namespace kubus::token
