// Runs `kubus VERB …`.
#pragma once

#include <string>
#include <vector>

#include "cli/command/verb.h"

namespace kubus::cli {

// Returns the exit code: 0; 1 if the verb failed; 2 for a wrong command line.
int run_command_line(const std::vector<std::string>& arguments);

// Returns null if there is no such verb.
const Verb* find_verb(std::string_view name);
// Moves the verb before the options that precede it: `-n shop get pods`.
std::vector<std::string> verb_first(std::vector<std::string> arguments);

// "Objects", as help and manual name the group.
const char* title_of(VerbGroup group);

}  // namespace kubus::cli
