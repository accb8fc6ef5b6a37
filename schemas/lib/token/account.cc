#include "schemas/lib/token/account.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/token.h"

namespace kubus::token {
namespace {

namespace json = boost::json;

std::string text_field(const json::object& from, std::string_view name) {
  const json::value* v = from.if_contains(name);
  return v && v->is_string() ? std::string(v->as_string()) : "";
}

const json::object& object_field(const json::object& from, std::string_view name) {
  static const json::object kNone;
  const json::value* v = from.if_contains(name);
  return v && v->is_object() ? v->as_object() : kNone;
}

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
  return found.uid() == secret_uid && !found.terminating() &&
         text_field(object_field(value.as_object(), "data"), "token") ==
             codec::base64(as_bytes(text));
}

Result<AccountToken> read_account(const json::object& claims) {
  const json::object& about = object_field(claims, "kubernetes.io");
  const json::object &account = object_field(about, "serviceaccount"),
                     &pod = object_field(about, "pod");
  AccountToken out;
  out.ns = text_field(about, "namespace");
  out.account = text_field(account, "name");
  if (text_field(claims, "iss") != kIssuer)
    return Error(Code::kUnauthorized, "the bearer token has another issuer");
  if (out.ns.empty() || out.account.empty())
    return Error(Code::kUnauthorized, "the bearer token has no service account");
  out.account_uid = text_field(account, "uid");
  out.pod = text_field(pod, "name");
  out.pod_uid = text_field(pod, "uid");
  out.secret = text_field(object_field(about, "secret"), "name");
  out.secret_uid = text_field(object_field(about, "secret"), "uid");
  out.audiences = audiences_in(claims);
  const json::value* expires = claims.if_contains("exp");
  if (expires && expires->is_int64()) out.expires = expires->as_int64();
  out.user = "system:serviceaccount:" + out.ns + ":" + out.account;
  out.groups = {"system:serviceaccounts", "system:serviceaccounts:" + out.ns};
  auto note = [&](const char* key, const std::string& value) {
    if (!value.empty()) out.extra["authentication.kubernetes.io/" + std::string(key)] = {value};
  };
  note("credential-id", "JTI=" + text_field(claims, "jti"));
  note("node-name", text_field(object_field(about, "node"), "name"));
  note("node-uid", text_field(object_field(about, "node"), "uid"));
  note("pod-name", out.pod);
  note("pod-uid", out.pod_uid);
  return out;
}

}  // namespace kubus::token
