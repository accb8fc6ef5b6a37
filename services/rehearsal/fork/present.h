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
  // Returns the objects of a kind in a namespace, in no order.
  std::vector<Object> objects(const schema::KindInfo& kind, std::string_view ns) const {
    std::vector<Object> out;
    for (const Object& object : snapshot_.objects(kind)) {
      if (object.ns() == ns && !changed_.contains(object.key())) out.push_back(object);
    }
    for (auto at = changed_.lower_bound({&kind, std::string(ns), ""});
         at != changed_.end() && *at->first.kind == kind && at->first.ns == ns; ++at) {
      if (at->second) out.push_back(at->second);
    }
    return out;
  }
  // An empty `object` is a deletion.
  void put(const ObjectKey& key, Object object) { changed_[key] = std::move(object); }

 private:
  const Snapshot& snapshot_;
  std::map<ObjectKey, Object> changed_;
};

}  // namespace kubus::rehearsal
