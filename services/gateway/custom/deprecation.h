// The warning for requests to a deprecated version of a custom kind.
#pragma once

#include <memory>

#include "schemas/lib/schema/registry.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Returns an exchange whose answer has the warning, or the same one if `kind` is not deprecated.
std::shared_ptr<Exchange> warn_if_deprecated(std::shared_ptr<Exchange> exchange,
                                             const schema::KindInfo& kind,
                                             const schema::Registry& kinds);

}  // namespace kubus::gateway
