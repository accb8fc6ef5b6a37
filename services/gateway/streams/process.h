// exec and attach over a WebSocket or SPDY, in Kubernetes' channel protocols. Loop thread only.
#pragma once

#include <memory>

#include "services/common/net/bytestream/ports.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Returns kBadRequest if the client doesn't ask for an upgrade, or for one that is not served.
Status check_process_upgrade(const HttpRequest& request);

// Upgrades the connection when the kubelet has opened the stream; a refusal is an ordinary answer.
// Precondition: check_process_upgrade() accepts the request.
void answer_process(stream::StreamDialer& dialer, const stream::Ticket& ticket,
                    std::shared_ptr<Exchange> exchange, ResourcePath path);

}  // namespace kubus::gateway
