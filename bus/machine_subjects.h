// Subjects of the machines of a replicated control plane. Their messages are in
// schemas/bus/machines.fbs and rotation.fbs.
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

inline Subject rotation_requests(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "machine.rotation.request");
}

inline Subject rotation_answers(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "machine.rotation.answer");
}

}  // namespace kubus::bus
