// Names the data that a command is about to destroy.
#pragma once

#include <vector>

#include "cli/command/session.h"
#include "services/history/inquiry/data_loss.h"

namespace kubus::cli {

// Prints a line that starts with "Data: " to standard error for each volume or Queue that these
// writes destroy or expose. After an error the writes must not be sent.
Status announce_data_losses(Session& session, const std::vector<inquiry::ProposedWrite>& writes);

}  // namespace kubus::cli
