// What a machine keeps about users' backups.
#pragma once

#include "agents/machine/state/layout.h"

namespace kubus::machine {

// Exists while this machine serves users. It has the name of each namespace's last attempt.
inline std::string user_backups_directory(const Layout& layout) {
  return layout.dir + "/user-backups";
}

}  // namespace kubus::machine
