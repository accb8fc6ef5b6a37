// Where bad requests go: their routes, Services and Pods, and what those Pods call.
#pragma once

#include <map>
#include <set>

#include "services/history/explanation/place/traffic.h"

namespace kubus::explanation {

struct SeenPod {
  Object pod;
  uint64_t created = 0;                     // a revision; 0: before the history
  int64_t started = 0;                      // of its newest container, in Unix seconds
  int64_t ready = 0;                        // since when; 0: it isn't
  bool present = false, was_there = false;  // now, and before the rise
  requests::Tally before, after;            // its requests; `before` only since it started
  bool fails = false, answers = false;      // since the rise; neither: too few requests
};

struct Tier {
  ObjectKey workload;
  size_t depth = 0;  // 0: the route leads to it
  std::vector<SeenPod> pods;

  // Returns the present Pod that tells most; may be null.
  const SeenPod* sample() const;
};

struct RequestPath {
  Revision calm;  // a state before the rise; 0: none is known
  std::set<ObjectKey> routes;
  std::vector<std::pair<ObjectKey, size_t>> services;  // with their depth; nearest first
  std::vector<Tier> tiers;                             // nearest first
  std::set<std::string> rules;                         // with bad requests
  bool reaches_pods = true;  // false: the Ingress itself has answered most bad requests
  bool same_rules = false;   // all of these had requests before the rise
  bool complete = true;      // false: there are more Services or Pods than are followed
  double share = 0;          // of bad requests at the Pods that fail
};

// `traffic` has a rise. `subject`: what it was measured for. `errors`: of the Pods that fail, which
// can name a backend whose address is in a Secret.
RequestPath path_of(Reader& reader, const Object& subject, const Traffic& traffic,
                    const std::string& errors = "");
// Returns "shop.example.com/cart: only the 2 new Pods of deployment/cart; the 3 old Pods answer
// well".
std::string where_text(const RequestPath& path, const std::string& ns);

}  // namespace kubus::explanation
