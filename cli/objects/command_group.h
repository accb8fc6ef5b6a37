// Marks the writes of a command that can change several objects, so `kubus undo` reverts them all.
#pragma once

#include <string>

#include "bus/kit/request_group.h"
#include "cli/command/session.h"
#include "schemas/bus/envelope_generated.h"

namespace kubus::cli {

// Sends a write as part of the command that this process runs.
inline Result<kit::Answer> call_in_command(Session& session, wire::RequestT request) {
  static const std::string kGroup = session.host().ports().random.uuid();
  request.id = kit::id_in_group(kGroup);
  return session.call(std::move(request));
}

}  // namespace kubus::cli
