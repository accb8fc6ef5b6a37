// The copies of VolumeStandbys, as explanations, plans and alerts name them.
#pragma once

#include "services/common/kinds/storage/standbys.h"
#include "services/history/inquiry/source.h"

namespace kubus::inquiry {

// `ns` "": all namespaces. Returns none if they are hidden, or the cluster lacks the kind.
Result<std::vector<Object>> read_standbys(Source& source, const std::string& ns, Revision at = {});

// Returns whether the node isn't ready, doesn't answer, or is empty because it was removed.
bool is_node_down(const Object& node);
// Returns the time since which the node can't use its pool, as after the death of its disk.
std::optional<int64_t> pool_failure_of(const Object& node);
// Returns whether the loss of the source needs no command, unless the failover gets blocked.
bool fails_over_by_itself(const standbys::Standby& standby);
// Returns whether its failover is due, and waits for the end of status.obstacle.
bool is_blocked_by_obstacle(const standbys::Standby& standby);

// Returns "less than 30 seconds old" or "3 minutes old". There must be a copy.
std::string age_of_copy(const standbys::State& state, int64_t now_ns);
// Returns "Its standby on n2 has a copy that is 40 seconds old", or that there is none.
std::string standby_sentence(const standbys::Standby& standby, int64_t now_ns);
// Returns a sentence that begins with the command, without a final period.
// `needs_force`: the node is still ready.
std::string failover_advice(std::string_view node, bool needs_force = false);
std::string failover_command(std::string_view node, bool needs_force);
// Returns the command that opens the writes which a successful failover has lost.
std::string clone_command(const moves::Move& failover, std::string_view ns);

}  // namespace kubus::inquiry
