// The words of a Login, which gateways, the store and the controller of Guards share. Pure.
#pragma once

#include <string>
#include <string_view>

#include "schemas/lib/object.h"
#include "schemas/lib/token/person.h"

namespace kubus::logins {

// The extras of a person whom a provider has authenticated: its URL, and the token's time of issue.
inline constexpr char kIssuerExtra[] = "kubus.io/issuer", kTimeExtra[] = "kubus.io/login-time";

// Ends the refusal of a writer whose groups a new login can bring back. Never change it: the
// controller of Guards searches for it.
inline constexpr char kResumes[] = "it resumes after the next login with these rights";

inline const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "logins");
  return kKind;
}

// A provider's names of people can be any text.
inline std::string name_of(std::string_view issuer, std::string_view user) {
  constexpr size_t kDigits = 32;
  return token::digest_of(std::string(issuer).append("\n").append(user)).substr(0, kDigits);
}

}  // namespace kubus::logins
