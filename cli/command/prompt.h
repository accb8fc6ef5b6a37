// Asks the person before a command does harm.
#pragma once

#include <string_view>

#include "cli/command/session.h"

namespace kubus::cli {

// Succeeds with --yes, or if the person agrees on the terminal. kConflict otherwise.
Status ask_to_proceed(Session& session, const OptionValues& options, std::string_view question);

}  // namespace kubus::cli
