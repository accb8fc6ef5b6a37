// The room that confined namespaces yield to others (docs/reference/pods.md#confined-namespaces).
// Pure: time is a parameter.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/scheduler/queue/queue.h"

namespace kubus::scheduler {

// Returns the largest share with which all fit, if those that use less keep what they use.
// INT64_MAX: all fit as they are.
int64_t fair_share(std::vector<int64_t> uses, int64_t capacity);

// As a PartCompiler, it gives the Pods of each confined namespace Demands of their own, so no other
// Pod waits behind them in a class of the queue.
class FairShares final : public PartCompiler {
 public:
  // Returns whether that changes the Demands of its Pods. `ns` empty: it is deleted.
  bool set_namespace(std::string_view name, const Object& ns);
  bool is_any_confined() const { return !confined_.empty(); }
  bool is_confined(const Demand& demand) const { return demand.part(this) != nullptr; }
  bool is_confined(std::string_view ns) const { return confined_.contains(ns); }
  // Whether the Pod belongs to a confined namespace other than the candidate's.
  bool may_yield(const PlacedPod& pod, const Candidate& candidate) const;
  std::shared_ptr<const void> compile(const Object& pod, Names& names,
                                      Signature* signature) const override;

  // Returns the Pods of the node that must yield to the candidate, whatever their priority: those
  // that put a confined namespace above its fair share. If there are some, the node's terminating
  // Pods follow. A confined candidate gets none unless it stays within its own share, so the
  // replacement of a victim never preempts in return.
  std::vector<const Snapshot::Entry*> surplus_on(const Snapshot& snapshot, Row row,
                                                 const Candidate& candidate) const;

  // Keeps the room of a Pod that has left its node, for a short time and only against the Pods of
  // other confined namespaces. They may be waiting already, and would outrun its replacement.
  void keep_room(const Object& pod, const Amounts& amounts, bus::Instant now);
  // Returns whether the candidate needs such room to fit on the node.
  bool needs_kept_room(const Snapshot& snapshot, Row row, const Candidate& candidate,
                       bus::Instant now) const;
  // A Pod of that namespace has been placed on the node.
  void release_room(const std::string& node, std::string_view ns);

 private:
  struct KeptRoom {
    std::string ns;
    Amounts amounts{};
    bus::Instant until;
  };

  std::set<std::string, std::less<>> confined_;
  std::map<std::string, std::deque<KeptRoom>> kept_;  // by node, the oldest first
};

}  // namespace kubus::scheduler
