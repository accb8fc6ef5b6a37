// The user as which the Ingress's haproxy works. NetworkPolicies recognize its packets by that.
#pragma once

#include <pwd.h>

#include <string>

namespace kubus {

struct HaproxyUser {
  uid_t id;
  std::string name;  // of user and group; the number if the machine has no such account
};

inline HaproxyUser haproxy_user() {
  constexpr uid_t kUnassigned = 60777;  // above people's numbers, and below systemd's dynamic ones
  if (const passwd* user = ::getpwnam("haproxy")) return {user->pw_uid, "haproxy"};
  return {kUnassigned, std::to_string(kUnassigned)};
}

}  // namespace kubus
