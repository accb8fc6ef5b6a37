// Explanations of Pods that an admission webhook refuses, or that wait for one that fails.
#pragma once

#include <optional>
#include <string_view>

#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// Returns the Service of one webhook of a configuration; nullopt if it has a URL.
std::optional<ObjectKey> service_of_webhook(const Object& configuration, std::string_view name);

// Whether a call failed with `error` because the Service was missing or had no ready endpoint, and
// it has one now.
bool is_back(Reader& reader, const ObjectKey& service, std::string_view error);

// Returns the Service behind the webhook whose failure refuses the finding's Pods.
std::optional<ObjectKey> failing_webhook_service(Reader& reader, const diagnosis::Finding& finding);

// If a webhook refuses the Pods or a deletion: notes its configuration and gives advice. If it
// fails or nothing else is to blame, seeks the change of its configuration or Service that fits the
// error.
void blame_webhook(Reader& reader, const diagnosis::Finding& finding, Explanation* out,
                   Repair* repair);

}  // namespace kubus::explanation
