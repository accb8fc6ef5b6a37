// The users of local volumes.
#pragma once

#include "tests/sim/workload/user.h"

namespace kubus::sim {

// A user with a StatefulSet with two claims and a rolling Deployment with one, and VolumeRules.
std::unique_ptr<User> make_databases(Stage& stage, const Step& step);
// A user that moves their claims, and disturbs the moves. Each must end, and a last one after the
// faults must succeed.
std::unique_ptr<User> make_mover(Stage& stage, const Step& step);

}  // namespace kubus::sim
