#include "schemas/lib/token/account.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/person.h"
#include "schemas/lib/token/token.h"

namespace kubus::token {
namespace {

namespace json = boost::json;

constexpr std::string_view kOwnIssuerClaim = "kubus.io/cluster-issuer";

std::vector<std::string> audiences_in(const json::object& claims) {
  std::vector<std::string> out;
  const json::value* audiences = claims.if_contains("aud");
  if (audiences && audiences->is_string()) out.emplace_back(audiences->as_string());
  if (!audiences || !audiences->is_array()) return out;
  for (const json::value& v : audiences->as_array()) {
    if (v.is_string()) out.emplace_back(v.as_string());
  }
  return out;
}

}  // namespace

bool AccountToken::is_for(const std::string& audience) const {
  return std::find(audiences.begin(), audiences.end(), audience) != audiences.end();
}

bool AccountToken::is_held_by(const Object& found, std::string_view text) const {
  json::value value = codec::to_value(found.kind(), found.bytes());
  auto held = codec::from_base64(text_in(kubus::object_in(value.as_object(), "data"), "token"));
  if (found.uid() != secret_uid || found.terminating() || !held) return false;
  return as_text(*held) == text ||
         found.annotation(kPreviousToken) == previous_token_digest(text, as_text(*held));
}

std::string previous_token_digest(std::string_view previous, std::string_view present) {
  return digest_of(digest_of(previous) + digest_of(present));
}

json::object with_issuer(json::object claims, std::string_view issuer) {
  if (issuer.empty()) return claims;
  claims["iss"] = issuer;
  claims[kOwnIssuerClaim] = kIssuer;
  return claims;
}

Result<AccountToken> read_account(const json::object& claims) {
  const json::object& about = kubus::object_in(claims, "kubernetes.io");
  const json::object &account = kubus::object_in(about, "serviceaccount"),
                     &pod = kubus::object_in(about, "pod");
  AccountToken out;
  out.ns = string_in(about, "namespace");
  out.account = string_in(account, "name");
  if (text_in(claims, "iss") != kIssuer && text_in(claims, kOwnIssuerClaim) != kIssuer)
    return Error(Code::kUnauthorized, "the bearer token has another issuer");
  if (out.ns.empty() || out.account.empty())
    return Error(Code::kUnauthorized, "the bearer token has no service account");
  out.account_uid = string_in(account, "uid");
  out.pod = string_in(pod, "name");
  out.pod_uid = string_in(pod, "uid");
  out.secret = string_in(kubus::object_in(about, "secret"), "name");
  out.secret_uid = string_in(kubus::object_in(about, "secret"), "uid");
  out.audiences = audiences_in(claims);
  const json::value* expires = claims.if_contains("exp");
  if (expires && expires->is_int64()) out.expires = expires->as_int64();
  out.user = "system:serviceaccount:" + out.ns + ":" + out.account;
  out.groups = {"system:serviceaccounts", "system:serviceaccounts:" + out.ns};
  auto note = [&](const char* key, const std::string& value) {
    if (!value.empty()) out.extra["authentication.kubernetes.io/" + std::string(key)] = {value};
  };
  note("credential-id", "JTI=" + string_in(claims, "jti"));
  note("node-name", string_in(kubus::object_in(about, "node"), "name"));
  note("node-uid", string_in(kubus::object_in(about, "node"), "uid"));
  note("pod-name", out.pod);
  note("pod-uid", out.pod_uid);
  return out;
}

}  // namespace kubus::token
