// What to do about a PersistentVolume: its phase, protection, and what happens to it once its claim
// is gone. Pure.
#pragma once

#include <cstdint>

#include "services/controllers/volumes/writes.h"

namespace kubus::controllers::volumes {

struct VolumeView {
  const Object& volume;
  const Object& claim;  // of the name in spec.claimRef; may be empty
  // The store has confirmed that the claim in spec.claimRef doesn't exist any more.
  bool claim_is_gone = false;
  bool node_exists = true;    // that of the volume's directory
  int64_t now = 0;            // unix seconds
  int64_t keep_seconds = 0;   // for which files stay after their claim
  int64_t released_for = 0;   // seconds, by the monotonic clock
  int64_t restored_at = 0;    // unix seconds; 0: the cluster was never restored
  bool is_last_copy = false;  // the old files of a move, while the new ones are out of reach
};

struct VolumePlan : Plan {
  bool confirm = false;         // find out whether the claim is gone
  bool remove = false;          // delete the object
  int64_t waiting_seconds = 0;  // with `remove`: see storage::kWaitingSeconds; 0: none
  int64_t kept_for = 0;         // seconds until the volume expires; 0: it isn't kept
};

VolumePlan plan_volume(const VolumeView& view);

}  // namespace kubus::controllers::volumes
