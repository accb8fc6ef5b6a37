// Who calls whom, as the nodes have measured it, with the reader's rights.
#pragma once

#include "services/common/kinds/calls/worsening.h"
#include "services/history/explanation/record/reader.h"

namespace kubus::explanation {

// The calls of one workload to one peer.
struct Hop {
  ObjectKey caller;
  calls::Peer peer;
  std::optional<ObjectKey> service;  // unless the peer is none, or the reader may not see it
  calls::Timeline timeline;
  std::optional<calls::Worsening> worse;

  // Whether error replies look like good ones, as under TLS.
  bool hides_errors() const;
  bool fails_with(std::initializer_list<calls::Failure> kinds) const;
  bool is_slow() const {
    return fails_with(
        {calls::Failure::kSlow, calls::Failure::kAbandoned, calls::Failure::kOverdue});
  }
  // Only if it is `worse`.
  std::string text() const { return calls::worsening_text(caller.name, peer, *worse); }
};
using Hops = std::vector<const Hop*>;

// It reads each namespace when it is first needed, and must outlive the hops that it returns.
class CallGraph {
 public:
  // The incident's start and end, in Unix seconds. Calls up to `since` are left out.
  CallGraph(Reader& reader, int64_t start, int64_t end = INT64_MAX, int64_t since = 0);

  const std::vector<Hop>& hops_in(const std::string& ns);
  Hops hops_from(const ObjectKey& workload);
  // Returns the calls of the namespace's other workloads to the same peer.
  Hops hops_beside(const Hop& hop);
  // Returns the workloads whose Pods a Service selects, or else selected before the incident.
  std::set<ObjectKey> workloads_behind(const std::optional<ObjectKey>& service);
  // As in Explanation. Empty if all nodes have measured the calls.
  const std::set<std::string>& unchecked() const { return unchecked_; }
  // Whether some node has answered, so that a workload without hops has made no calls there.
  bool measures() const { return measures_; }
  // Whether an address can be that of a Service which the reader may not see.
  bool hides_services() const { return hides_services_; }

 private:
  void find_service(Hop* hop);

  Reader& reader_;
  int64_t start_, end_, since_;
  bool hides_services_ = false, measures_ = false;
  std::map<std::string, std::vector<Hop>> hops_;              // by namespace
  std::optional<std::map<std::string, ObjectKey>> services_;  // of all namespaces, by address
  std::set<std::string> unchecked_;
};

}  // namespace kubus::explanation
