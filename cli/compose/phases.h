// Sorts the steps of an atomic `up` into its transaction, and the commands that end before and
// after it. Such commands, like migrations, can't be reverted. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/compose/release.h"

namespace kubus::cli::compose {

using ReleaseSteps = std::vector<ReleaseStep>;
using Trials = std::map<ObjectKey, StepOutcome>;  // the results of the steps' dry run

struct Phases {
  ReleaseSteps before, transaction = {}, after = {};
  // The services that start before the transaction: the commands that it depends on, and the
  // services that these need or that must be healthy first, unless they run already.
  std::set<std::string> early = {};
};

// kBadRequest: no transaction can make the change.
Result<Phases> phases_of(const ReleaseSteps& steps, const Trials& trials,
                         const std::vector<Object>& pods);

bool runs_once(const ReleaseStep& step);
std::string service_of(const ReleaseStep& step);

}  // namespace kubus::cli::compose
