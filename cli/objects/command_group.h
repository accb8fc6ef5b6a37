// Marks the writes of a command that can change several objects, so `kubus undo` reverts them all.
#pragma once

#include <string>
#include <vector>

#include "bus/kit/request_group.h"
#include "cli/command/session.h"
#include "schemas/bus/envelope_generated.h"

namespace kubus::cli {

inline std::string& group_of_command(Session& session) {
  static std::string group = session.host().ports().random.uuid();
  return group;
}

// The end of all groups of this process (services/history/releases/origin.h).
inline std::string& origin_of_command() {
  static std::string origin;
  return origin;
}

// Records with the following writes the commit that these files or folders come from, if it is
// known. kBadRequest: KUBUS_COMMIT is invalid.
Status record_commit(const std::vector<std::string>& paths);

// Makes the following writes a command of their own, which may pause for minutes between them.
inline void begin_slow_command(Session& session) {
  group_of_command(session) = kit::kSlowGroupPrefix + session.host().ports().random.uuid();
}

// Makes the following writes a command that `kubus undo last` skips.
inline void begin_command_without_undo(Session& session) {
  group_of_command(session) = kit::kNoUndoGroupPrefix + session.host().ports().random.uuid();
}

// Returns a new id for a request of the command that this process runs.
inline std::string id_in_command(Session& session) {
  return kit::id_in_group(group_of_command(session) + origin_of_command());
}

// Sends a write as part of that command.
inline Result<kit::Answer> call_in_command(Session& session, wire::RequestT request) {
  request.id = id_in_command(session);
  return session.call(std::move(request));
}

// Sends a write that an undo of that command leaves alone.
inline Result<kit::Answer> call_without_undo(Session& session, wire::RequestT request) {
  request.id = kit::id_in_group(kit::kNoUndoGroupPrefix + session.host().ports().random.uuid() +
                                origin_of_command());
  return session.call(std::move(request));
}

}  // namespace kubus::cli
