// Links a LocalSnapshot to the command that has taken it. Pure.
#pragma once

#include "services/common/kinds/storage/snapshots.h"

namespace kubus::inquiry {

// Returns whether the snapshot has the files from before the command of that request.
inline bool precedes_request(const Object& snapshot, std::string_view request_id) {
  const std::string_view mark = snapshot.annotation(snapshots::kBeforeCommand).value_or("");
  return !mark.empty() && request_id.find(mark) != std::string_view::npos &&
         snapshots::Snapshot(snapshot).phase == snapshots::Phase::kReady;
}

}  // namespace kubus::inquiry
