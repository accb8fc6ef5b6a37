// `kubus top calls`: the calls of one minute.
#pragma once

#include "cli/command/verb.h"

namespace kubus::cli {

// If some nodes don't measure or answer, it prints the other calls, and the error names the nodes.
Status print_calls(const Invocation& call);

}  // namespace kubus::cli
