// The arguments that `backup` and `restore` share.
#pragma once

#include <string>

#include "agents/machine/interface/commands.h"
#include "agents/machine/state/layout.h"

namespace kubus::machine::commands {

bool is_at_remote(const std::string& backup);
// Returns a path of this machine as an absolute one, and REMOTE:PATH as it is.
std::string backup_path(const std::string& backup);
// Returns this machine's destination; "" if it has none.
std::string own_destination(const Layout& layout);
// Returns the folder with the keys: that of --keys, else the cluster's own.
Result<std::string> keys_option(const Command& call, const Layout& cluster);

}  // namespace kubus::machine::commands
