// Turns the output of `helm template` into the writes that `helm upgrade --install` would send.
#pragma once

#include <string>
#include <vector>

#include "cli/command/session.h"
#include "cli/objects/manifests.h"
#include "services/history/plan/answer.h"
#include "services/history/plan/question.h"

namespace kubus::cli {

struct HelmOptions {
  std::string release, ns;
  bool force_conflicts = false;  // as in Helm 4
};

struct HelmUpgrade {
  std::vector<plan::Operation> operations;  // in stages: hooks run before and after the release
  std::vector<plan::Refusal> refusals;      // Helm's own
  std::vector<plan::Consequence> notes;     // what no write shows
};

// Reads the release and its objects, and writes nothing. Errors: those of read_helm_release(), and
// kInvalid if the cluster no longer has a kind of the release.
Result<HelmUpgrade> helm_upgrade(Session& session, const HelmOptions& options,
                                 const std::vector<Manifest>& manifests);

// Returns an operation without a body. A deletion also deletes dependents, in the background.
plan::Operation operation_on(const ObjectKey& key, plan::Operation::Verb verb);

}  // namespace kubus::cli
