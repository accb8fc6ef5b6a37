// The admission webhooks that fail or hang now, as the store reports them.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <vector>

#include "cli/doctor/checks.h"

namespace kubus::cli {

// `troubled`: a TroubledWebhook of the store's statistics.
Finding finding_of_webhook(const boost::json::object& troubled);

// Checks all webhooks, or those of one configuration. nullopt: there are none, or the user may not
// know.
std::optional<Check> check_webhooks(Session& session, const ObjectKey* configuration = nullptr);

}  // namespace kubus::cli
