// Decides the status of a VolumeStandby from the heartbeats of its nodes. Pure.
#pragma once

#include "services/common/kinds/storage/standbys.h"

namespace kubus::controllers::volumestandbys {

struct Evidence {
  std::optional<standbys::Report> source = {}, target = {};  // the last ones that were heard
  bool is_source_ready = true, is_target_ready = true;
};

// Sets all fields but `obstacle` and `failover`. The copy is never older than the result says, and
// rounds change the result at most once in standbys::kCurrentSeconds.
standbys::State judge_copy(const standbys::Standby& standby, const Evidence& evidence, int64_t now);

}  // namespace kubus::controllers::volumestandbys
