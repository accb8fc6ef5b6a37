// Whether the sites of a workload failed their requests after its release.
#pragma once

#include <cstdint>

#include "services/history/diagnosis/view.h"
#include "services/history/releases/release.h"

namespace kubus::releases {

// Judges by the Problems that are open in the view. `released` and `next` are the Unix seconds of
// the release and of the namespace's next command, which answers for later Problems.
Part::Requests judge_sites(diagnosis::View& view, const ObjectKey& workload, int64_t released,
                           int64_t next);

}  // namespace kubus::releases
