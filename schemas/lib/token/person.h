// Bearer tokens of people, "kubus~NAME~SECRET". The User of that name has the token's digest. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::token {

// `secret` must be long and random: the digest is a fast one.
std::string person_token(std::string_view name, std::string_view secret);
// Returns the name in a token; "" if the text has another form.
std::string_view person_of(std::string_view token);

// The value of a User's spec.tokenDigest.
std::string digest_of(std::string_view token);

// What a User says about its token.
struct Person {
  std::string digest;  // "": it has no token, or is being deleted
  std::vector<std::string> groups;
  int64_t expires = 0;  // unix seconds; 0: never

  static Person of(const Object& user);
  // Ignores the expiry.
  bool has_digest(std::string_view given) const;
  bool expired(int64_t now_unix_seconds) const {
    return expires != 0 && expires <= now_unix_seconds;
  }
};

// Returns what the token's holder is, or kUnauthorized. `user` is empty if there is no such User.
Result<Person> authenticate_person(const Object& user, std::string_view digest,
                                   int64_t now_unix_seconds);
// Whether the User has a token.
bool is_person(const Object& user);

}  // namespace kubus::token
