// Where bad requests go: their routes, Services and Pods, and what those Pods call.
#pragma once

#include <map>
#include <set>

#include "services/history/explanation/place/call_trail.h"

namespace kubus::explanation {

struct SeenPod {
  Object pod;
  uint64_t created = 0;                     // a revision; 0: before the history
  int64_t started = 0;                      // of its newest container, in Unix seconds
  int64_t ready = 0;                        // since when; 0: it isn't
  bool present = false, was_there = false;  // now, and before the rise
  uint64_t good = 0;  // requests or calls that went well, unless it fails at the same time
  bool fails = false, answers = false;  // since the rise; neither: too few requests
};

struct Tier {
  ObjectKey workload;
  size_t depth = 0;  // 0: the route leads to it
  std::vector<SeenPod> pods;
  double share = 0;  // of bad requests at the Pods that fail

  // Returns the present Pod that tells most; may be null.
  const SeenPod* sample() const;
};

struct RequestPath {
  requests::Rise rise;  // with the onset at the place of the fault
  Revision calm;        // a state before the rise; 0: none is known
  std::set<ObjectKey> routes;
  std::vector<std::pair<ObjectKey, size_t>> services;  // with their depth; nearest first
  std::vector<Tier> tiers;                             // nearest first
  std::set<std::string> rules;                         // with bad requests
  bool reaches_pods = true;        // false: the Ingress itself has answered most bad requests
  bool complete = true;            // false: there are more Services or Pods than are followed
  Hops calls;                      // from the first tier to the place of the fault
  bool measured = false;           // the calls show that place, even if none of them has got worse
  std::optional<ObjectKey> place;  // only if `measured`, and if it is a workload
  std::set<ObjectKey> callees;     // the workloads behind the last call

  // Both may return null.
  const Hop* last_call() const { return calls.empty() ? nullptr : calls.back(); }
  const Tier* tier_of(const ObjectKey& workload) const;
  // Returns the tiers at both ends of the last call; without one, those that the route leads to.
  std::vector<const Tier*> ends() const;
  // Whether the failing requests pass the workload.
  bool passes(const ObjectKey& workload) const;
  // Whether the place answers late or never, and not with an error.
  bool is_slow() const;
  // Whether the place answers with errors, which it can have got from a peer whose replies are
  // hidden.
  bool may_fail_further() const;
};

// What is known of the backends, beside the Pods' settings.
struct Leads {
  std::string
      errors;  // of the Pods that fail; they can name a backend whose address is in a Secret
  CallGraph* graph = nullptr;
  Hops calls;  // as in RequestPath
};

// `traffic` has a rise. `subject`: what it was measured for; empty if it is that of the first call.
RequestPath path_of(Reader& reader, const Object& subject, const Traffic& traffic,
                    const Leads& leads = {});
// Returns "shop.example.com/cart: only the 2 new Pods of deployment/cart; the 3 old Pods answer
// well".
std::string where_text(const RequestPath& path, const std::string& ns);

}  // namespace kubus::explanation
