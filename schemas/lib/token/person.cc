#include "schemas/lib/token/person.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>
#include <boost/json/value.hpp>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::token {
namespace {

constexpr std::string_view kPersonPrefix = "kubus~";
constexpr size_t kMaxPersonToken = 512;

// A digest in the field for expiring tokens counts only with its time.
std::string stored_digest(const boost::json::value& spec) {
  return string_in(spec,
                   value_in(spec, "expires").is_null() ? "tokenDigest" : "expiringTokenDigest");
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

Person Person::of(const Object& user) {
  const boost::json::value spec = codec::part_to_value(user.kind(), user.bytes(), "spec");
  Person out;
  if (!user.terminating()) out.digest = stored_digest(spec);
  for (const boost::json::value& group : array_in(spec, "groups"))
    out.groups.emplace_back(group.as_string());
  if (std::string_view end = text_in(spec, "expires"); !end.empty())
    out.expires = std::max<int64_t>(codec::parse_time(end).value_or(0), 1);
  return out;
}

bool Person::has_digest(std::string_view given) const {
  return !digest.empty() && digest.size() == given.size() &&
         CRYPTO_memcmp(digest.data(), given.data(), digest.size()) == 0;
}

Result<Person> authenticate_person(const Object& user, std::string_view digest, int64_t now) {
  Person person = user ? Person::of(user) : Person();
  if (!person.has_digest(digest))
    return Error(Code::kUnauthorized, "the token is unknown, or its user was deleted");
  if (person.expired(now))
    return Error(Code::kUnauthorized, "the token expired at " + codec::format_time(person.expires));
  return person;
}

bool is_person(const Object& user) {
  return !stored_digest(codec::part_to_value(user.kind(), user.bytes(), "spec")).empty();
}

}  // namespace kubus::token
