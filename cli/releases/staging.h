// Hands the steps of a script to the cluster.
#pragma once

#include <string>
#include <vector>

#include "cli/command/session.h"
#include "cli/releases/script.h"

namespace kubus::cli {

struct ReleaseOrder {
  std::string name;  // the start of the Release's name
  std::vector<std::string> applications;
  Revision planned_at;  // from before the command has read the objects that it changes
};
// Returns the present revision, for ReleaseOrder::planned_at.
Result<Revision> present_revision(Session& session);

struct Submission {
  enum class Outcome : uint8_t {
    kAccepted,
    kNotItsTurn,  // another Release is at work, or was since the plan was made
    kDeclined     // the cluster is older, the user lacks the right, or the steps are too large
  };
  Outcome outcome = Outcome::kAccepted;
  ObjectKey release = {};
  std::string why = {};  // it is declined
};
// Stages the manifests, and creates the Release. After an error, that may exist.
Result<Submission> submit(Session& session, const Script& script, const ReleaseOrder& order);

}  // namespace kubus::cli
