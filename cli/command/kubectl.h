// What kubectl can do and kubus can't: errors name the command to run instead.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/command/verb.h"

namespace kubus::cli {

bool kubectl_has_verb(std::string_view verb);
// `option`: "--sort-by" or "-L".
bool kubectl_has_option(std::string_view verb, std::string_view option);
// Returns the part of a valid command line that only kubectl supports, such as "create namespace"
// or "-o custom-columns"; "" if there is none.
std::string kubectl_only_part(std::string_view verb, const OptionValues& options);

// Returns the command for a shell. `arguments` start with the verb. Replaces --state by the
// kubeconfig of that cluster, and adds the local cluster's unless the user has chosen another.
std::string kubectl_command(const std::vector<std::string>& arguments);

}  // namespace kubus::cli
