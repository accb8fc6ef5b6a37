// Starts a supervisor that outlives the command that starts it.
#pragma once

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

// Runs `kubus supervise` in the background, in a session of its own, and waits until it holds the
// cluster's lock. It inherits this process's claims, but not its environment. Returns the error
// that it reports.
Status start_supervisor(const Layout& layout);

// For `kubus supervise`: passes the result of its start to start_supervisor(). `pipe` is the value
// of its option --report; 0: nobody waits.
void report_start(int pipe, const Status& result);

}  // namespace kubus::machine
