// The life of a rehearsal's process.
#pragma once

#include <string>

#include "bus/host/host.h"

namespace kubus::rehearsal {

// Reports to the gateway that it is ready, answers one question, and waits for the gateway to end
// the process. Runs the host's loop. kTimeout: no question arrived.
Status serve_one_plan(bus::Host& host, const bus::Credentials& credentials, const std::string& run);

}  // namespace kubus::rehearsal
