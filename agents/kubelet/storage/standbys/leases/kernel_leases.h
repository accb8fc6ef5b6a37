// LeaseEdge with nftables. The fence is a table in the sandbox's own network namespace, so it holds
// for all peers and open connections, with any network plugin, and when the machine's ruleset is
// flushed.
#pragma once

#include <memory>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/storage/standbys/leases/lease_edge.h"
#include "bus/ports/ports.h"

namespace kubus::kubelet {

// `file`: see pool::lease_ends_file(). `runtime` outlives the result.
std::shared_ptr<LeaseEdge> make_kernel_leases(bus::Ports ports, Runtime& runtime,
                                              std::string state_dir, std::string file);

}  // namespace kubus::kubelet
