// How a source gets the ticket for a stream to its standby. Loop thread only.
#pragma once

#include "agents/kubelet/storage/standbys/standby_edges.h"

namespace kubus::kubelet {

// Asks the standby itself if the failover is automatic, and otherwise the store. All errors are
// kUnavailable. `done` isn't called once `caller` has ended, which `edges` and `record` outlive.
void request_round_ticket(const StandbyEdges& edges, const StandbyRecord& record,
                          const std::vector<std::string>& words, const Lifetime& caller,
                          const std::function<void(const Result<MoveFiles::Destination>&)>& done);

}  // namespace kubus::kubelet
