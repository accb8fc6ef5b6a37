// Explains VolumeStandbys, and their claims, Pods and nodes.
#pragma once

#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// Sets `standbys` of a finished explanation. If a source is down, the way back is its failover.
void note_standbys(Reader& reader, Explanation* out);
// As find_cause(), for a standby's Problem or a Pod whose files aren't confirmed; else nullopt.
std::optional<Repair> find_standby_cause(const diagnosis::Finding& finding, Explanation* out);

}  // namespace kubus::explanation
