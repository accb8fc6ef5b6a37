#include "agents/machine/state/known_users.h"

#include <boost/json.hpp>

#include "bus/grants.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

bool read_user_field(const json::object& from, const char* field, std::string* to) {
  const json::value* v = from.if_contains(field);
  if (v == nullptr || !v->is_string()) return false;
  *to = v->as_string();
  return true;
}

bool read_user_field(const json::value& from, KnownUser* to) {
  if (!from.is_object()) return false;
  const json::object& o = from.get_object();
  const json::value* may = o.if_contains("may");
  if (!read_user_field(o, "name", &to->name) ||
      !read_user_field(o, "passwordHash", &to->password_hash) || may == nullptr || !may->is_array())
    return false;
  for (const json::value& right : may->get_array()) {
    if (!right.is_string()) return false;
    to->may.emplace_back(right.get_string());
  }
  return true;
}

}  // namespace

Result<std::vector<KnownUser>> read_known_users(const Layout& layout) {
  std::vector<KnownUser> out;
  if (!exists(layout.bus_users())) return out;
  auto text = read_file(layout.bus_users());
  if (!text) return text.error();
  boost::system::error_code code;
  json::value all = json::parse(*text, code);
  bool good = !code && all.is_array();
  for (size_t i = 0; good && i < all.get_array().size(); ++i) {
    good = read_user_field(all.get_array()[i], &out.emplace_back());
  }
  if (!good) return Error(Code::kBadRequest, layout.bus_users() + " isn't a list of users");
  return out;
}

Status write_known_users(const Layout& layout, const std::vector<KnownUser>& users, Disk& disk) {
  json::array all;
  for (const KnownUser& user : users) {
    json::array may;
    for (const std::string& right : user.may) may.emplace_back(right);
    all.push_back(
        {{"name", user.name}, {"passwordHash", user.password_hash}, {"may", std::move(may)}});
  }
  return disk.write(layout.bus_users(), json::serialize(all) + "\n", kSecretMode);
}

bus::BusUser bus_user(const KnownUser& user) {
  bus::BusUser out{.actor = std::string(bus::kUserActorPrefix) + user.name,
                   .password = user.password_hash,
                   .role = bus::Role::kReader};
  for (const std::string& right : user.may) {
    auto grant = bus::parse_grant(right);
    if (!grant) continue;
    if (grant->right == bus::Right::kWatch) out.lanes.push_back(grant->lane());
    if (grant->right == bus::Right::kAdmission) out.admissions.push_back(grant->name);
    if (grant->right == bus::Right::kProvider) out.providers.push_back(grant->name);
    if (grant->right == bus::Right::kSubscription) out.subscriptions.push_back(grant->ns);
    if (grant->right == bus::Right::kRequests) out.requests.push_back(grant->ns);
    if (grant->right == bus::Right::kCalls) out.calls.push_back(grant->ns);
  }
  return out;
}

std::optional<bus::BusUser> stream_user(const KnownUser& user) {
  bus::BusUser out{.actor = std::string(bus::kStreamActorPrefix) + user.name,
                   .password = user.password_hash,
                   .role = bus::Role::kStreamReader,
                   .consumer = user.name};
  for (const std::string& right : user.may) {
    auto grant = bus::parse_grant(right);
    if (grant && grant->right == bus::Right::kStream) out.lanes.push_back(grant->lane());
  }
  if (out.lanes.empty()) return std::nullopt;
  return out;
}

}  // namespace kubus::machine
