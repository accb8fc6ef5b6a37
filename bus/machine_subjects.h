// Subjects of the machines of a replicated control plane. Their messages are in
// schemas/bus/machines.fbs.
#pragma once

#include "bus/subjects.h"

namespace kubus::bus {

inline Subject machine_list(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "machine.list");
}

inline Subject machine_status(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "machine.status");
}

inline Subject machine_keys(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "machine.keys");
}

}  // namespace kubus::bus
