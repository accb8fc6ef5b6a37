// The service account that a verified token stands for. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::token {

// ---- Secrets that hold a token ----
inline constexpr std::string_view kSecretType = "kubernetes.io/service-account-token";
// Their annotations. Users set the first one.
inline constexpr std::string_view kAccountName = "kubernetes.io/service-account.name";
inline constexpr std::string_view kAccountUid = "kubernetes.io/service-account.uid";
// The uid of the account for which the store filled the Secret; empty until then. Tools like
// OpenTofu report each annotation outside kubernetes.io as a drift.
inline constexpr std::string_view kFilledFor = "kubus.kubernetes.io/filled-for";
// Its name in 0.4.0. It has precedence, because the store removes it when it sets kFilledFor.
inline constexpr std::string_view kFormerFilledFor = "kubus.io/filled-for";
// During a rotation of the key: previous_token_digest(), so that copies of the Secret's previous
// token work as long as the old key.
inline constexpr std::string_view kPreviousToken = "kubus.io/previous-token";
// Covers both tokens, so the previous one ends with any change of the present one.
std::string previous_token_digest(std::string_view previous, std::string_view present);

struct AccountToken {
  std::string ns, account, account_uid;
  std::string pod, pod_uid;        // "" : the token is bound to no Pod
  std::string secret, secret_uid;  // "" : the token is bound to no Secret
  std::vector<std::string> audiences;
  int64_t expires = 0;  // unix seconds

  // The identity in the API.
  std::string user;
  std::vector<std::string> groups;
  std::map<std::string, std::vector<std::string>> extra;

  bool is_for(const std::string& audience) const;
  // Whether `found` is the Secret that the token is bound to, and still holds its `text`, or the
  // token that has replaced it in a rotation.
  bool is_held_by(const Object& found, std::string_view text) const;
};

// Replaces the issuer in the claims of a new token, unless `issuer` is empty. read_account()
// accepts such a token whatever the cluster's issuer is by then, so a change of the issuer ends
// none.
boost::json::object with_issuer(boost::json::object claims, std::string_view issuer);

// Reads the claims that Verifier::verify() returned. kUnauthorized: they have another issuer, or
// name no service account.
Result<AccountToken> read_account(const boost::json::object& claims);

}  // namespace kubus::token
