// The webhooks of configurations as reviewers. Loop thread only.
#pragma once

#include <memory>
#include <set>

#include "services/store/admission/review/reviewer.h"
#include "services/store/admission/webhooks/webhook_calls.h"
#include "services/store/state/view.h"

namespace kubus::store {

// Returns the webhooks of a phase by the name of their configuration, then as it lists them. Adds
// their names to `ids`.
Reviewers webhook_reviewers(Phase phase, const View& view,
                            const std::shared_ptr<WebhookCalls>& calls, std::set<WebhookId>* ids);

}  // namespace kubus::store
