// Explanations of Pods that an admission webhook refuses, or that wait for one that fails.
#pragma once

#include "services/common/explanation/cause.h"

namespace kubus::explanation {

// Returns the problem of the Service behind the webhook whose failure refuses the finding's Pods.
std::optional<diagnosis::Finding> problem_of_webhook(Reader& reader,
                                                     const diagnosis::Finding& finding);

// If a webhook refuses the Pods: notes its configuration, gives advice, and makes the last change
// of the configuration the cause if the webhook fails or nothing else is to blame.
void blame_webhook(Reader& reader, const diagnosis::Finding& finding, Explanation* out,
                   Repair* repair);

}  // namespace kubus::explanation
