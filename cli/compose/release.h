// Compares a translation with the cluster: the writes of one `compose up`, also for `kubus plan`.
#pragma once

#include <vector>

#include "agents/machine/session/waiting.h"
#include "cli/apply/applying.h"
#include "cli/compose/owned.h"

namespace kubus::cli::compose {

struct ReleaseOptions {
  bool remove_orphans = false;           // services that the files no longer have
  bool partial = false;                  // the translation is a result of only()
  std::set<std::string> recreates = {};  // services whose Pods are replaced in any case
  std::string one_off =
      {};  // its step is only the model for `run`, and its objects stay as they are
};

struct ReleaseStep {
  ApplyStep apply;
  const Workload* workload = nullptr;  // null: another object, or a deletion
  bool replaces = false;               // the present object must be deleted first
  const Workload* reader = nullptr;    // the object changes only when this workload does
  bool outlasts_undo = false;  // a copy of settings, or a claim that no line of the file names
  bool renews_pods = false;
};

// Returns the deletions, the namespace if it is missing, the shared objects, and the workloads in
// their order, each after its settings. Writes nothing. kConflict: an object of somebody else has
// one of the names.
Result<std::vector<ReleaseStep>> release_steps(Session& session, const Place& place,
                                               const Translation& translation,
                                               const ReleaseOptions& options,
                                               const Deadline& deadline);

// Returns the steps for a dry run or a plan, in which the successor of a Job has another name.
std::vector<ApplyStep> trial_steps(const std::vector<ReleaseStep>& steps);

// Returns the step that creates the namespace; nullopt: it exists, or the user may not read it.
Result<std::optional<ApplyStep>> namespace_step(Session& session, const Place& place,
                                                const Deadline& deadline);

}  // namespace kubus::cli::compose
