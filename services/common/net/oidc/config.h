// Kubernetes' AuthenticationConfiguration: the providers of OpenID Connect whose tokens the API
// accepts. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::cel {
class Program;
}

namespace kubus::oidc {

// Takes a claim or evaluates an expression; neither if it isn't configured.
struct Mapping {
  std::string claim, prefix;
  std::shared_ptr<const cel::Program> program;
};

// Compares a claim with `value`, or evaluates an expression.
struct Rule {
  std::string field;  // "claimValidationRules[0]"
  std::string claim, value;
  std::shared_ptr<const cel::Program> program;
  std::string message;
};

struct ProviderConfig {
  std::string issuer, discovery_url;
  std::string ca;  // PEM; "": the system's authorities
  std::vector<std::string> audiences;
  std::vector<Rule> claim_rules, user_rules;
  Mapping username, groups, uid;
  std::vector<std::pair<std::string, Mapping>> extra;
};

// kBadRequest names the first field that is wrong, unknown or not supported.
Result<std::vector<ProviderConfig>> read_providers(const boost::json::value& configuration);

// These return why the value is invalid, as the end of a sentence that starts with its field; "" if
// it is valid.
std::string check_https_url(std::string_view url);  // without user, query and fragment
std::string check_name_prefix(std::string_view prefix);
std::string check_group_prefix(std::string_view prefix);

// Returns the URL of an issuer's discovery document.
std::string discovery_url_of(std::string_view issuer);

}  // namespace kubus::oidc
