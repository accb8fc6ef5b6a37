// The cluster's state at any past revision, derived from the chronicle only.
#pragma once

#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "tests/sim/checkers/chronicle.h"

namespace kubus::sim {

// How long a checker waits for a reply, in simulated time.
inline constexpr auto kPatience = std::chrono::minutes(2);

class Past {
 public:
  Past(const Chronicle& chronicle, Cluster& cluster) : chronicle_(chronicle), cluster_(cluster) {}

  // All functions below accept revisions up to this one.
  Revision known() const { return Revision(chronicle_.events().size()); }
  // Returns the event that wrote the object's version at `at`, or null if it didn't exist.
  const kit::EventView* version(const ObjectKey& key, Revision at);
  // Returns all objects of a kind in a namespace, or in all if `ns` is "", in the order of a list.
  std::vector<std::pair<ObjectKey, const kit::EventView*>> list(const schema::KindInfo& kind,
                                                                std::string_view ns, Revision at);
  // Returns the revisions of a name up to `at`, newest first.
  std::vector<Revision> versions(const ObjectKey& key, Revision at);
  // Returns the last revision at or before that time (Unix ns), or 0 if there is none.
  Revision at_time(int64_t time_ns) const;
  const kit::EventView& event(Revision revision) const {
    return chronicle_.events()[revision.value() - 1];
  }
  // Returns whether the version's value may have been pruned: its kind has a shorter retention, and
  // the version was superseded that long ago.
  bool may_be_gone(const kit::EventView& version);
  bool may_be_gone(const std::vector<std::pair<ObjectKey, const kit::EventView*>>& versions);
  // Returns whether `told` equals the original event, except for values that may have been pruned.
  bool is_true(ByteView told, Revision revision);

 private:
  using Revisions = std::vector<uint64_t>;
  void catch_up();
  const kit::EventView* last(const Revisions& of, Revision at) const;

  const Chronicle& chronicle_;
  Cluster& cluster_;
  std::map<ObjectKey, Revisions> names_;
  size_t done_ = 0;  // number of events in names_
};

// Returns "" if the object equals the version that the event wrote, or else the difference.
std::string differs(const Object& object, const kit::EventView& event);

}  // namespace kubus::sim
