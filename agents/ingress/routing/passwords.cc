#include "agents/ingress/routing/passwords.h"

#include <set>
#include <sstream>

#include "agents/ingress/routing/filters.h"
#include "agents/ingress/routing/pattern.h"
#include "schemas/core/v1/config_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::ingress {
namespace {

constexpr size_t kMaxUserText = 256;
// haproxy computes each hash once when it starts. In milliseconds, roughly.
constexpr int kMaxTotalCost = 2000;

// Returns the time that a check takes, in the same unit; 0: the hash isn't supported.
int cost_of(const std::string& hash) {
  static const Pattern kCheap(R"(\$(1|apr1)\$[./0-9A-Za-z]{1,8}\$[./0-9A-Za-z]{22})"
                              R"(|\{SHA\}[+/0-9A-Za-z]{27}=|\{PLAIN\}.+|[./0-9A-Za-z]{13})");
  static const Pattern kSha(
      R"(\$[56]\$(rounds=[1-9][0-9]{3,5}\$)?[./0-9A-Za-z]{1,16}\$[./0-9A-Za-z]{43,86})");
  static const Pattern kBcrypt(R"(\$2[aby]\$(0[4-9]|1[0-2])\$[./0-9A-Za-z]{53})");
  constexpr std::string_view kRounds = "rounds=";
  if (kCheap.matches(hash)) return 1;
  if (kBcrypt.matches(hash)) return 1 << (std::stoi(hash.substr(4, 2)) - 4);
  if (!kSha.matches(hash)) return 0;
  size_t rounds = hash.find(kRounds);
  return rounds == hash.npos ? 3 : 1 + std::stoi(hash.substr(rounds + kRounds.size())) / 2000;
}

// Returns lines of the form USER:HASH.
std::string password_file(const Object& secret, bool is_map) {
  std::string out;
  const auto* data = secret.as<core::v1::Secret>()->data();
  if (!data) return out;
  for (const auto* entry : *data) {
    if (!entry->value() || (!is_map && text_of(entry->key()) != "auth")) continue;
    if (is_map) out += string_of(entry->key()) + ":";
    out.append(entry->value()->begin(), entry->value()->end()).append("\n");
  }
  return out;
}

}  // namespace

Passwords read_passwords(const Object& secret, bool is_map) {
  Passwords out;
  std::set<std::string> names;
  std::istringstream lines(password_file(secret, is_map));
  int number = 0, total = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    if (line.ends_with('\r')) line.pop_back();
    if (line.empty() || line.starts_with('#')) continue;
    User user;
    std::istringstream fields(line);
    std::getline(std::getline(fields, user.name, ':'), user.hash, ':');
    bool valid = !user.name.empty() && line.size() <= kMaxUserText && is_printable(line);
    int cost = valid ? cost_of(user.hash) : 0;
    total += cost;
    if (total > kMaxTotalCost) {
      out.problem = "the users from line " + std::to_string(number) + " on are too many";
      break;
    }
    if (cost == 0 && out.problem.empty())
      out.problem = "line " + std::to_string(number) + " isn't USER:HASH with a supported hash";
    if (cost > 0 && names.insert(user.name).second) out.users.push_back(std::move(user));
  }
  if (out.users.empty() && out.problem.empty())
    out.problem = is_map ? "there are no users" : "the key \"auth\" has no users";
  return out;
}

}  // namespace kubus::ingress
