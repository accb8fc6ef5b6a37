// From the claims of an ID token to a person, by Kubernetes' rules. Pure. Errors are kUnauthorized;
// their messages can quote claims, and are safe for terminals.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/net/oidc/config.h"

namespace kubus::oidc {

// The extras that mark a person from a provider.
inline constexpr const char* kIssuerExtra = "kubus.io/issuer";
inline constexpr const char* kLoginTimeExtra = "kubus.io/login-time";  // unix seconds

struct Person {
  std::string name, uid;
  std::vector<std::string> groups;
  std::map<std::string, std::vector<std::string>> extra;
  size_t bytes() const;
};

std::string_view issuer_of(const boost::json::value& claims);
// Checks issuer, audience and times, and returns the token's end in unix seconds.
Result<int64_t> check_validity(const ProviderConfig& provider, const boost::json::value& claims,
                               int64_t now_unix_seconds);
// Applies the rules and mappings, and refuses reserved names (names.h). The caller has checked the
// signature and the validity. The expressions of one token get some tens of milliseconds.
Result<Person> person_of(const ProviderConfig& provider, const boost::json::value& claims,
                         int64_t now_unix_seconds);

// Returns the start of a claim's value in quotes, safe for terminals.
std::string quoted_claim(std::string_view value);

}  // namespace kubus::oidc
