// Applies manifests one by one, although some need others: an object needs its namespace and its
// definition, a Pod its ServiceAccount and classes.
#pragma once

#include <functional>
#include <vector>

#include "cli/apply/applying.h"

namespace kubus::cli {

// Moves a manifest in front of the first one that would be refused without it, unless its object
// exists. All others keep their order.
std::vector<Manifest> in_order_of_need(std::vector<Manifest> manifests,
                                       const std::function<bool(const ObjectKey&)>& exists);
std::vector<Manifest> in_order_of_need(std::vector<Manifest> manifests, Session& session);

using OperationOfStep = std::function<std::unique_ptr<wire::OperationT>(const ApplyStep&)>;

// Returns for each step what it would do after the steps before it, or its refusal. There may be
// any number of steps: each request repeats the accepted steps that its own steps need.
std::vector<Result<StepOutcome>> dry_run_steps(inquiry::Source& source,
                                               const std::vector<ApplyStep>& steps,
                                               bool with_objects,
                                               const OperationOfStep& operation = operation_of);

}  // namespace kubus::cli
