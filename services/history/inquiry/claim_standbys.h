// Reads the VolumeStandbys, for commands that must not overlook a copy.
#pragma once

#include <string>
#include <vector>

#include "services/common/kinds/storage/standbys.h"
#include "services/history/inquiry/source.h"

namespace kubus::inquiry {

struct ClaimStandby : standbys::Standby {
  explicit ClaimStandby(const Object& object) : Standby(object), key(object.key()) {}
  // Returns "pvc/data, pvc/wal in shop".
  std::string title() const;
  // Returns what to do in place of a restore.
  std::string restore_advice() const;

  ObjectKey key;
};

// `ns` "": of all namespaces. A cluster of an earlier release has none. Unlike read_standbys(),
// returns kForbidden if they are hidden.
Result<std::vector<ClaimStandby>> read_claim_standbys(Source& source, const std::string& ns = "");
// Returns the standby with a complete copy of the claim; null if there is none.
const ClaimStandby* find_standby_copy(const std::vector<ClaimStandby>& all, const ObjectKey& claim);

}  // namespace kubus::inquiry
