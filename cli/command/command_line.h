// Runs `kubus VERB …`.
#pragma once

#include <string>
#include <vector>

#include "cli/command/verb.h"

namespace kubus::cli {

// Returns the exit code: 0; 1 if the verb failed; 2 for a wrong command line.
int run_command_line(const std::vector<std::string>& arguments);

// Moves the verb before the options that precede it: `-n shop get pods`.
std::vector<std::string> verb_first(std::vector<std::string> arguments);

}  // namespace kubus::cli
