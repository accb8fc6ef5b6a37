// For verbs that the machine agent runs.
#pragma once

#include "agents/machine/interface/commands.h"
#include "cli/command/session.h"

namespace kubus::cli {

// A Verb::run that calls a command of the machine agent, with any further arguments.
template <auto Run, auto... Arguments>
Status on_machine(const Invocation& call) {
  return Run(commands::Command{call.options, call.words, call.exit_code}, Arguments...);
}

// Declares --wait and --foreground of `up` and `join`.
inline void declare_start_options(Options* options) {
  options
      ->number("wait", "SECONDS", "Seconds to wait until the cluster is ready; 0: don't wait", 60)
      .range(0, INT32_MAX);
  options->flag(
      "foreground",
      "Stay until SIGTERM, SIGINT or SIGHUP, then stop as `kubus down` does; for containers and "
      "scripts. Fails if the supervisor dies");
}

}  // namespace kubus::cli
