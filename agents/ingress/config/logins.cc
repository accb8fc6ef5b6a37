#include "agents/ingress/config/logins.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "agents/ingress/config/text.h"

namespace kubus::ingress {
namespace {

constexpr const char* kLoginSocket = "login.sock";
constexpr std::string_view kApr1 = "$apr1$", kSha1 = "{SHA}", kPlainPassword = "{PLAIN}";

// The keys are digests. Those of credentials also cover the users, so a new password counts at
// once.
constexpr const char* kLoginSections = R"(backend right_logins
  stick-table type string len 64 size 50k expire 1d
backend wrong_logins
  stick-table type string len 64 size 10k expire 1m
backend failed_logins
  stick-table type string len 64 size 50k expire 10s store gpc0_rate(10s)
frontend login
  bind unix@{}/{} mode 666 thread {}
  use_backend %[req.fhdr(x-kubus-users,1)]
)";

// One thread runs these rules for one request after the other, so equal requests share a hash.
// Repeating a wrong password costs nothing, and so doesn't count. A client gets five failures for a
// user in ten seconds, and only one while the site has many.
constexpr const char* kBeforeHash =
    R"(  http-request return status 204 if { req.fhdr(x-kubus-login,1),in_table(right_logins) }
  http-request return status 401 if { req.fhdr(x-kubus-login,1),in_table(wrong_logins) }
  http-request track-sc0 req.fhdr(x-kubus-client,1) table failed_logins
  http-request track-sc1 req.fhdr(x-kubus-users,1) table failed_logins
  http-request return status 429 if { sc0_gpc0_rate ge 5 } || { sc0_gpc0_rate ge 1 } { sc1_gpc0_rate ge 20 }
)";
constexpr const char* kAfterHash = R"(  acl right var(txn.user) -m found
  http-request track-sc2 req.fhdr(x-kubus-login,1) table right_logins if right
  http-request return status 204 if right
  http-request track-sc2 req.fhdr(x-kubus-login,1) table wrong_logins
  http-request sc-inc-gpc0(0)
  http-request sc-inc-gpc0(1)
  http-request return status 401
)";

// The script sets txn.login_status.
constexpr const char* kLoginRules =
    R"(  http-request auth realm {0} unless {{ http_auth_user -m found }}
  http-request set-var(txn.login) req.fhdr(authorization,1),sha2,hex,concat({1}),sha2,hex
  http-request set-var(txn.login_status) int(204) if {{ var(txn.login),in_table(right_logins) }}
  acl logged_in var(txn.login_status) -m int 204
  http-request set-var-fmt(txn.login_client) %[src,ipmask(32,64)]{1}%[http_auth_user] unless logged_in
  http-request lua.log_in {2}/{3} {1} unless logged_in
  http-request return status 429 content-type text/plain string "too many wrong passwords\n" hdr Retry-After 10 if {{ var(txn.login_status) -m int 429 }}
  http-request auth realm {0} if {{ var(txn.login_status) -m int 401 }}
  http-request deny deny_status 503 unless logged_in
)";

// Backends with the same users share their list, whose hashes haproxy computes at each start.
std::string users_name(const std::vector<User>& users) {
  constexpr size_t kDigits = 32;
  std::string all;
  for (const User& user : users) all += user.name + ":" + user.hash + "\n";
  return "Users" + digest_of(all).substr(0, kDigits);
}

// Whether crypt(3), and so a userlist, knows the hash.
bool is_for_userlist(const User& user) {
  return !user.hash.starts_with(kApr1) && !user.hash.starts_with('{');
}

// Returns an ACL for the password of a user that isn't in the userlist.
std::string password_acl(const std::string& hash) {
  if (hash.starts_with(kSha1))
    return "http_auth_pass,sha1,base64 -m str -- " + word(hash.substr(kSha1.size()));
  if (hash.starts_with(kPlainPassword))
    return "http_auth_pass -m str -- " + word(hash.substr(kPlainPassword.size()));
  size_t last = hash.rfind('$');
  return "lua.apr1(" + word(hash.substr(kApr1.size(), last - kApr1.size())) + ") -m str -- " +
         word(hash.substr(last + 1));
}

std::string render_users(const std::string& name, const std::vector<User>& users) {
  const std::string admit = "  http-request set-var(txn.user) bool(true) if ";
  std::string list, rules;
  for (size_t i = 0; i < users.size(); ++i) {
    const User& user = users[i];
    if (is_for_userlist(user)) {
      list += "  user " + word(user.name) + " password " + word(user.hash) + "\n";
      continue;
    }
    rules += fmt::format("  acl user{0} http_auth_user -m str -- {1}\n  acl password{0} {2}\n", i,
                         word(user.name), password_acl(user.hash));
    rules += fmt::format("{0}user{1} password{1}\n", admit, i);
  }
  if (!list.empty()) {
    list = "userlist " + name + "\n" + list;
    rules += admit + "{ http_auth(" + name + ") }\n";
  }
  return list + "backend " + name + "\n" + kBeforeHash + rules + kAfterHash;
}

}  // namespace

bool has_logins(const Model& model) {
  return std::ranges::any_of(model.handling,
                             [](const auto& entry) { return !entry.second.guards.users.empty(); });
}

std::string serving_threads(const Model& model, const Settings& settings) {
  return has_logins(model) ? fmt::format(" thread 1-{}", settings.threads) : "";
}

std::string render_login(const Guards& guards, const Settings& settings) {
  // With a user, haproxy's root is the empty directory.
  return fmt::format(kLoginRules, word(guards.realm), users_name(guards.users),
                     settings.user.empty() ? kEmptyDirectory : ".", kLoginSocket);
}

std::string render_login_sections(const Model& model, const Settings& settings) {
  if (!has_logins(model)) return "";
  std::string out =
      fmt::format(kLoginSections, kEmptyDirectory, kLoginSocket, settings.threads + 1);
  std::set<std::string> names;
  for (const auto& [backend, handling] : model.handling) {
    const std::vector<User>& users = handling.guards.users;
    if (users.empty()) continue;
    if (const auto [name, is_new] = names.insert(users_name(users)); is_new)
      out += render_users(*name, users);
  }
  return out;
}

}  // namespace kubus::ingress
