// The network of a trial: a namespace of its own, with one link to this machine. Connections can
// be opened only towards the trial. So no restored setting or object, whatever it names, reaches a
// chat, a provider, a database or the real cluster. Needs root.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "agents/machine/state/config.h"

namespace kubus::machine {

// Returns the address at which this machine reaches the trial.
std::string trial_address(const Layout& layout);

// Creates the network, and calls `start` in it. The network lasts as long as the processes that
// `start` leaves. `config`: its ranges. `allowed`: the IPv4 ranges that Pods may reach outside.
Status start_in_trial_network(const Layout& layout, const ClusterConfig& config,
                              const std::vector<std::string>& allowed,
                              const std::function<Status()>& start);

// Removes what this machine has of the network. Then moves the calling thread to an empty one,
// where removing the trial's routes and rules can't hit the equal ones of the real cluster.
Status leave_trial_network(const Layout& layout);

}  // namespace kubus::machine
