// A copy of the User objects on disk. With it the bus server accepts these users as soon as it
// starts, before the store does.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agents/machine/state/disk.h"
#include "agents/machine/state/layout.h"
#include "bus/nats/server_config.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct KnownUser {
  std::string name;
  std::string password_hash;
  std::vector<std::string> may;
  friend bool operator==(const KnownUser&, const KnownUser&) = default;
};

// Empty if there is no file yet. kBadRequest if it is malformed.
Result<std::vector<KnownUser>> read_known_users(const Layout& layout);
Status write_known_users(const Layout& layout, const std::vector<KnownUser>& users,
                         Disk& disk = real_disk());

// The user's permissions on the bus. Ignores malformed rights.
bus::BusUser bus_user(const KnownUser& user);
// The same for the stream of events, where the user has another name and its own consumers;
// nullopt if it has no rights there.
std::optional<bus::BusUser> stream_user(const KnownUser& user);

}  // namespace kubus::machine
