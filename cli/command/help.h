// The help of `kubus`, of a verb and of a subcommand. Terminals, the manual and man pages show the
// same topics. Pure.
#pragma once

#include <string>
#include <vector>

#include "cli/command/verb.h"

namespace kubus::cli {

// What the help says about a verb, or about one of its subcommands.
struct HelpTopic {
  std::string command;  // "compose", "compose up"
  std::string summary;
  std::vector<std::string> usage = {};
  std::string details = {};
  std::vector<Option> options = {};
  std::vector<Option> inherited = {};  // the options of its verb that apply to a subcommand too
  std::vector<Example> examples = {};
};

// Leaves out the forms, options and examples of the verb's subcommands.
HelpTopic topic_of(const Verb& verb);
HelpTopic topic_of(const Verb& verb, const Subcommand& subcommand);

// "Objects", as help and manual name the group.
const char* title_of(VerbGroup group);

// Returns the text of `kubus help`.
std::string overview();
// Returns the help of the subcommand that the first word names, or else of the verb.
std::string help_of(const Verb& verb, const std::vector<std::string>& words = {});

}  // namespace kubus::cli
