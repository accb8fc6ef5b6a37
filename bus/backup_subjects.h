// Where the store announces the byte streams of users' backups: a StreamCommand, as for a kubelet.
#pragma once

#include "bus/subjects.h"

namespace kubus::bus {

// Takes the place of a node's name, which can't have a colon.
inline constexpr const char* kBackupMachines = "control-plane:backups";

inline Pattern backup_commands(const Subjects& subjects) {
  return subjects.node_commands(NodeName(kBackupMachines));
}

}  // namespace kubus::bus
