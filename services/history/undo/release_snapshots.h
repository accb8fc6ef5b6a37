// Links a LocalSnapshot to the command that has taken it. Pure.
#pragma once

#include <vector>

#include "services/common/kinds/storage/snapshots.h"

namespace kubus::undo {

// Returns whether the snapshot has the files from before the command of that request.
inline bool precedes_request(const Object& snapshot, std::string_view request_id) {
  const std::string_view mark = snapshot.annotation(snapshots::kBeforeCommand).value_or("");
  return !mark.empty() && request_id.find(mark) != std::string_view::npos &&
         snapshots::Snapshot(snapshot).phase == snapshots::Phase::kReady;
}

// Returns the snapshot from before the first of the tries that have failed before the snapshot's
// command, or the oldest one that is left of them. Without such tries, that is the snapshot itself.
inline Object before_first_try(const Object& snapshot, const std::vector<Object>& all) {
  Object out = snapshot;
  const snapshots::Snapshot own(snapshot);
  for (const Object& other : all) {
    const snapshots::Snapshot fields(other);
    // Times are in seconds, and only the first try lacks the annotation.
    const bool is_older =
        !other.annotation(snapshots::kFirstTry) || fields.time < snapshots::Snapshot(out).time;
    if (snapshot.annotation(snapshots::kFirstTry) == snapshots::first_try_of(other) &&
        fields.phase == snapshots::Phase::kReady && is_older &&
        find_claim(fields.volumes, own.claim) != nullptr)
      out = other;
  }
  return out;
}

}  // namespace kubus::undo
