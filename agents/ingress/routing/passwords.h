// The users in a Secret for basic authentication. Pure.
#pragma once

#include <string>
#include <vector>

#include "agents/ingress/routing/model.h"
#include "schemas/lib/object.h"

namespace kubus::ingress {

struct Passwords {
  std::vector<User> users;
  std::string problem;  // why users were left out, or why there are none; "": neither
};

// `is_map`: each key is a user; otherwise the key "auth" has a file of htpasswd. Leaves out hashes
// that haproxy would refuse, or that would keep it busy for long.
Passwords read_passwords(const Object& secret, bool is_map);

}  // namespace kubus::ingress
