// Decides whether this machine gives up its visitors without a shutdown. Pure.
#pragma once

#include <algorithm>
#include <set>

#include "services/common/host/interface/machine_watch.h"
#include "services/common/host/node/pool/lease_ends.h"

namespace kubus::ingress::visitors {

// Returns whether a lease has ended, and all other machines are silent. Either alone is no reason:
// the last survivor still serves its sites, and a machine with neighbours reaches the new copy.
// A confined namespace must not stop other sites, so its leases don't count.
// `machines`: the ranges of the others. Without any, nothing shows that the machine is alone.
inline bool is_cut_off(const pool::LeaseEnds& leases, const bus::Clock& clock,
                       const std::set<ip::Range>& machines, const agents::Silence& silence) {
  auto has_ended = [&](const auto& lease) {
    return !lease.second.is_confined && lease.second.left(clock) < bus::Duration();
  };
  return std::ranges::any_of(leases, has_ended) && !machines.empty() &&
         std::ranges::includes(silence.all, machines);
}

}  // namespace kubus::ingress::visitors
