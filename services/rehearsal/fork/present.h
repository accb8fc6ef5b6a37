// The objects of a fork as of its last event: those of the snapshot, and the changes since.
#pragma once

#include <map>

#include "services/rehearsal/fork/snapshot.h"

namespace kubus::rehearsal {

class Present {
 public:
  explicit Present(const Snapshot& snapshot) : snapshot_(snapshot) {}

  const Snapshot& snapshot() const { return snapshot_; }
  // Returns an empty Object if there is none.
  Object find(const ObjectKey& key) const {
    auto found = changed_.find(key);
    return found == changed_.end() ? snapshot_.find(key) : found->second;
  }
  // An empty `object` is a deletion.
  void put(const ObjectKey& key, Object object) { changed_[key] = std::move(object); }

 private:
  const Snapshot& snapshot_;
  std::map<ObjectKey, Object> changed_;
};

}  // namespace kubus::rehearsal
