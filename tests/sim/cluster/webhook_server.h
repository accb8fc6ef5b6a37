// The admission webhooks that a simulated gateway reaches. They are slow, and some calls fail or
// hang.
#pragma once

#include <memory>

#include "bus/ports/ports.h"
#include "services/common/net/reach/https.h"

namespace kubus::sim {

// Serves two paths on any host:
//   /stamp    sets the annotation "replaces" to the resourceVersion of the old object, or to 0
//   /limit/N  denies an object whose annotation "size" is above N
std::unique_ptr<reach::Https> make_webhook_server(bus::Ports ports);

}  // namespace kubus::sim
