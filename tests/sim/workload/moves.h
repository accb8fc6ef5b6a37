// The users of local volumes.
#pragma once

#include "tests/sim/workload/user.h"

namespace kubus::sim {

// A user with a StatefulSet with two claims and a rolling Deployment with one, and VolumeRules.
std::unique_ptr<User> make_databases(Stage& stage, const Step& step);
// A user that moves their claims, and disturbs the moves. Each must end, and a last one after the
// faults must succeed.
std::unique_ptr<User> make_mover(Stage& stage, const Step& step);
// The same workloads with standbys, and StandbyRules.
std::unique_ptr<User> make_databases_with_standbys(Stage& stage, const Step& step);
// A user that switches them, fails over and reverts them, while pools and streams fail. In the end,
// each claim must have a Current standby.
std::unique_ptr<User> make_switcher(Stage& stage, const Step& step);
// The same user for claims with leases, who mostly causes faults around their sources and standbys.
// In the end, each claim must also be Armed.
std::unique_ptr<User> make_saboteur(Stage& stage, const Step& step);
// A user that delays all other faults until the claims are Armed. In some seeds it then causes one
// fault, and checks how long each application doesn't serve.
std::unique_ptr<User> make_episode(Stage& stage, const Step& step);

}  // namespace kubus::sim
