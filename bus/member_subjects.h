// Subjects of a replicated store. Their messages are in schemas/bus/members.fbs and
// replication.fbs.
#pragma once

#include <string>
#include <string_view>

#include "bus/subjects.h"

namespace kubus::bus {

// An empty message: a store has begun to lead or is reachable again, and unanswered requests are
// worth repeating.
inline Subject new_leader(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "leader");
}

// An empty message: a machine hears the leader again, and may have missed events and heads.
inline Subject member_returned(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "member.returned");
}

inline Subject member_status(const Subjects& subjects, std::string_view name) {
  return Subject::received(subjects.prefix() + "member.status." + escape_token(name));
}

inline Pattern member_statuses(const Subjects& subjects) {
  return Pattern::given(subjects.prefix() + "member.status.*");
}

inline Subject member_command(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "member.command");
}

// From one store to another. `topic`: "log", "tables-request", "tables" or "read".
inline Subject member_inbox(const Subjects& subjects, std::string_view name,
                            std::string_view topic) {
  return Subject::received(subjects.prefix() + "member.inbox." + escape_token(name) + "." +
                           std::string(topic));
}

inline Pattern all_member_subjects(const Subjects& subjects) {
  return Pattern::given(subjects.prefix() + "member.>");
}

}  // namespace kubus::bus
