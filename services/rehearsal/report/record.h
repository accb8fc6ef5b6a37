// What has happened in one fork since the change, as its events show it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "bus/kit/feed.h"
#include "schemas/lib/object.h"

namespace kubus::rehearsal {

// One object that was written.
struct Span {
  Object first;  // before the change; empty if it was created since
  Object last;   // of a deleted object, its last state
  bool deleted = false;
  // Of a Pod: when it got its node since the change, and when it ended. Not set: it hasn't.
  Revision bound_at, ended_at;

  // Whether it is deleted, or waits for that.
  bool is_leaving() const { return deleted || last.terminating(); }
  // Whether it existed, and is leaving since the change.
  bool is_removed() const { return first && !first.terminating() && is_leaving(); }
  // Whether it only waited for the end of a time to live, which passes without the change too.
  bool was_expiring() const;
};

struct BackendStep {
  int64_t time_ns = 0;
  int added = 0;  // ready endpoints; negative if they were removed
};

// The versions of the Problem about one subject.
struct ProblemHistory {
  Object before, now;                  // empty: there is none
  std::vector<Object> written;         // since the change
  int64_t opened_ns = 0, open_ns = 0;  // when it last opened, and how long it was open in all
};

struct Record {
  void add(const kit::EventView& event, const Object& previous);
  // Returns the spans of one kind, in the order of their keys.
  std::vector<const Span*> of(const schema::KindInfo& kind) const;
  // From now on, endpoints on that node are no backends, although a Service keeps its last ones.
  void lose(const std::string& node, const std::vector<Object>& slices, int64_t time_ns);
  // Returns the number of ready endpoints of a slice that aren't on that node.
  int backends_in(const Object& slice) const;

  // By key and uid. Without Events, Leases, EndpointSlices and Problems.
  std::map<std::pair<ObjectKey, std::string>, Span> spans;
  std::map<ObjectKey, std::vector<BackendStep>> backends;  // by Service
  std::map<ObjectKey, ProblemHistory> problems;            // by the Problem's key
  Revision revision;                                       // of the last event
  std::string lost_node;
  int64_t lost_ns = 0;
  bool changed_permissions = false;
  bool met_scarcity = false;  // a Pod has fitted on no node, at least for a moment
};

// Returns the number of ready endpoints of an EndpointSlice, which may be empty.
int ready_endpoints(const Object& slice);

}  // namespace kubus::rehearsal
