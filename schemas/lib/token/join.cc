#include "schemas/lib/token/join.h"

#include <algorithm>
#include <boost/algorithm/string/join.hpp>
#include <charconv>
#include <sstream>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::token {
namespace {

namespace json = boost::json;

constexpr std::string_view kType = "bootstrap.kubernetes.io/token";
constexpr std::string_view kUser = "system:bootstrap:", kSecret = "bootstrap-token-";
constexpr size_t kIdLength = 6, kSecretLength = 16;
constexpr std::string_view kNodes = "kubus-nodes", kCluster = "kubus-cluster";

bool plain(std::string_view text, size_t length) {
  return text.size() == length && std::all_of(text.begin(), text.end(), [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
         });
}

// The text of a key in the Secret's data; "" if it is absent.
std::string entry(const json::object& secret, std::string_view key) {
  auto bytes = codec::from_base64(text_in(value_in(secret, "data"), key));
  return bytes ? std::string(as_text(*bytes)) : "";
}

}  // namespace

std::optional<JoinToken> parse_join_token(std::string_view text) {
  size_t dot = text.find('.');
  if (dot == text.npos || !plain(text.substr(0, dot), kIdLength) ||
      !plain(text.substr(dot + 1), kSecretLength))
    return std::nullopt;
  JoinToken out;
  out.id = text.substr(0, dot);
  out.secret = text.substr(dot + 1);
  return out;
}

json::object secret_of(const JoinToken& token) {
  json::object data{{"token-id", token.id},
                    {"token-secret", token.secret},
                    {"usage-bootstrap-authentication", "true"}};
  if (token.expires != 0) data["expiration"] = codec::format_time(token.expires);
  if (token.nodes != 0) data[kNodes] = std::to_string(token.nodes);
  if (!token.groups.empty()) data["auth-extra-groups"] = boost::algorithm::join(token.groups, ",");
  if (!token.cluster.empty()) data[kCluster] = token.cluster;
  return {{"metadata", {{"name", secret_name_of(token.id)}, {"namespace", "kube-system"}}},
          {"type", kType},
          {"stringData", std::move(data)}};
}

std::string secret_name_of(std::string_view id) {
  return std::string(kSecret) + std::string(id);
}

std::optional<JoinToken> read_join_token(const Object& secret) {
  json::value value = codec::to_value(secret.kind(), secret.bytes());
  const json::object& o = value.get_object();
  const json::value* type = o.if_contains("type");
  if (type == nullptr || *type != json::value(kType)) return std::nullopt;
  auto token = parse_join_token(entry(o, "token-id") + "." + entry(o, "token-secret"));
  if (!token || entry(o, "usage-bootstrap-authentication") != "true") return std::nullopt;
  if (std::string time = entry(o, "expiration"); !time.empty()) {
    auto expires = codec::parse_time(time);
    if (!expires) return std::nullopt;
    token->expires = *expires;
  }
  std::string nodes = entry(o, kNodes);
  std::from_chars(nodes.data(), nodes.data() + nodes.size(), token->nodes);
  token->cluster = entry(o, kCluster);
  std::istringstream groups(entry(o, "auth-extra-groups"));
  for (std::string group; std::getline(groups, group, ',');) {
    if (group.starts_with("system:bootstrappers:")) token->groups.push_back(group);
  }
  return token;
}

std::string user_of_token(std::string_view id) {
  return std::string(kUser) + std::string(id);
}

std::string token_of_user(std::string_view user) {
  return user.starts_with(kUser) ? std::string(user.substr(kUser.size())) : "";
}

}  // namespace kubus::token
