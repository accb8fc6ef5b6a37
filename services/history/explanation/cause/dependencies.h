// Follows a failing program to what it calls: Services in any namespace, their workloads and the
// inputs of those, the API, and addresses outside the cluster.
#pragma once

#include "services/history/explanation/cause/decisions.h"
#include "services/history/explanation/cause/evidence.h"

namespace kubus::explanation {

struct Dependencies {
  std::vector<Suspect> suspects;              // with their strength and evidence
  std::optional<diagnosis::Finding> failing;  // of a backend
  std::string outside;  // a sentence, if the peer that fails is outside the cluster
  std::vector<std::string> checked;
  std::vector<Suspect> acts;            // the Jobs and execs before the failure, weighed
  std::vector<ObjectKey> backends;      // the workloads that it calls directly
  bool only_inside = false;             // no peer outside the cluster can be the one that fails
  std::optional<ObjectKey> full_claim;  // its own or a backend's
  std::string confinement = {};         // a sentence, if that may keep it from a peer
};

// `witness`: of the caller; may be null. `created`: the revision of the caller's creation.
Dependencies follow_dependencies(Reader& reader, const Case& problem, const Clues& clues,
                                 const Witness* witness, uint64_t created);

// `witness` may be null.
Program program_of(Reader& reader, const Case& problem, const Witness* witness);
// Returns the breach of a repetition as a suspect that is proven.
Suspect suspect_of(const Case& problem, const Check& check, const Repetition& result);

}  // namespace kubus::explanation
