// Bearer tokens of people, "kubus~NAME~SECRET". The User of that name has the token's digest. Pure.
#pragma once

#include <string>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::token {

// `secret` must be long and random: the digest is a fast one.
std::string person_token(std::string_view name, std::string_view secret);
// Returns the name in a token; "" if the text has another form.
std::string_view person_of(std::string_view token);

// The value of a User's spec.tokenDigest.
std::string digest_of(std::string_view token);
// Whether the User accepts the token with that digest. One that is being deleted accepts none.
bool has_digest(const Object& user, std::string_view digest);
// Whether the User has a token.
bool is_person(const Object& user);

}  // namespace kubus::token
