// What a View may also offer, so that a diagnosis reads no list of a namespace, and what only a
// follower of the cluster knows.
#pragma once

#include "services/history/diagnosis/view.h"

namespace kubus::diagnosis {

struct BadRequests {
  size_t signal = 0;  // an index of kRequestReasons
  int64_t start = 0;
};
// Returns what the Problem records about the route's requests. It may be empty.
std::optional<BadRequests> bad_requests_in(const Object& problem, const Object& route);
// Returns since when the workload's calls fail, if the Problem records that. It may be empty.
std::optional<int64_t> failing_calls_in(const Object& problem, const Object& workload);

class Indexes {
 public:
  virtual ~Indexes() = default;

  // Returns the Pods or workloads of a kind for which selects_pods_of() is true; nullopt: unknown.
  virtual std::optional<View::Objects> selected(const schema::KindInfo& kind, std::string_view ns,
                                                const selectors::LabelSelector& selector) = 0;
  // Returns the latest deletionTimestamp of the namespace's Pods; 0: none has one.
  virtual int64_t last_deadline(std::string_view ns) = 0;
  // Returns when an object that the subject needs was deleted; 0: unknown.
  virtual int64_t deleted_at(const ObjectKey& key) = 0;
  virtual std::optional<BadRequests> bad_requests(const Object& route) = 0;
  virtual std::optional<int64_t> failing_calls(const Object& workload) = 0;
  virtual View::Objects nodes_with_port_conflicts() = 0;
  // Returns since when the sender of Subscriptions has been silent, if that is too long.
  virtual std::optional<int64_t> dead_sender(const Object& subscription) = 0;
};

// Returns the metadata of a Pod, or of a workload's template for Pods; null if there is none.
const meta::v1::ObjectMeta* pod_metadata_of(const Object& object);
// Returns whether the selector matches the labels in that metadata.
bool selects_pods_of(const selectors::LabelSelector& selector, const Object& object);

}  // namespace kubus::diagnosis
