// One client's watch: an optional list, missed events, then live events, filtered by the client's
// selectors. Loop thread only. Ends when the client disconnects, at its timeout, or when events
// that it needs were compacted.
#pragma once

#include <memory>

#include "services/gateway/api/format.h"
#include "services/gateway/api/path.h"
#include "services/gateway/custom/custom_objects.h"
#include "services/gateway/http/http.h"
#include "services/gateway/watch/hub.h"

namespace kubus::gateway {

// Bytes that may be queued for a slow client before it is disconnected.
constexpr size_t kSlowestClientBytes = 16 << 20;

// Answers the exchange with a watch.
void start_watch(bus::Ports ports, kit::Client& client, Hub& hub, CustomObjects& custom,
                 std::shared_ptr<Exchange> exchange, ResourcePath path, Format format);

}  // namespace kubus::gateway
