// Answers requests for logs: plain text, in chunks or as messages of a WebSocket, at the client's
// pace. Loop thread only.
#pragma once

#include <memory>

#include "services/common/net/bytestream/ports.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Answers the exchange with the stream of the ticket. Precondition: check_log_upgrade() accepts the
// request.
void answer_log(stream::StreamDialer& dialer, const stream::Ticket& ticket,
                std::shared_ptr<Exchange> exchange, ResourcePath path);

}  // namespace kubus::gateway
