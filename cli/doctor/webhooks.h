// The admission webhooks that fail or hang now, as the store reports them.
#pragma once

#include <optional>
#include <vector>

#include "cli/doctor/checks.h"
#include "services/history/explanation/explanation.h"

namespace kubus::cli {

struct FailingWebhook {
  Finding finding;
  std::optional<explanation::Explanation> service;  // set if its Service has a problem or is gone
};

// Checks all webhooks, or those of one configuration. Leaves out those that only lacked endpoints
// and have some again. nullopt: there are no webhooks, or the user may not know.
std::optional<std::vector<FailingWebhook>> failing_webhooks(Session& session,
                                                            const explanation::Options& options,
                                                            const ObjectKey* configuration);

// The same for all webhooks, as `kubus doctor` reports it.
std::optional<Check> check_webhooks(Session& session);

}  // namespace kubus::cli
