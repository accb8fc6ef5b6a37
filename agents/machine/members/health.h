// The state of a replicated control plane, for people. Pure.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/members/roster.h"
#include "agents/machine/setup/preflight.h"

namespace kubus::machine {

// Returns a heading and a line for each member.
std::vector<std::string> member_table(const Roster& roster, const MachineList& machines);
// Returns a missing majority, and members that are silent, impaired or behind.
std::vector<Finding> member_problems(const Roster& roster);
// Returns what works now, but won't after a failure: two members, unequal keys or settings.
std::vector<Finding> member_risks(const Roster& roster);

}  // namespace kubus::machine
