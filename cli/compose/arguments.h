// The options of `kubus compose`, and Docker's ways to write them. Pure.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/options/options.h"

namespace kubus::cli::compose {

void add_daily_options(Options* options);
// Returns kBadRequest if --pull has an unknown value.
Status check_pull_option(const OptionValues& options);

// Returns the arguments as Options::parse() needs them. In Docker, a letter means another option in
// each subcommand, and the command of `exec` and `run` follows the service without "--".
std::vector<std::string> from_docker_arguments(const Options& options,
                                               std::vector<std::string> arguments);

}  // namespace kubus::cli::compose
