// Port forwarding over SPDY/3.1, plain or inside a WebSocket, or in a channel protocol
// (channel_forward.h). Each connection of the client is a stream with its own ticket. Loop thread
// only.
#pragma once

#include <functional>
#include <memory>

#include "services/common/net/bytestream/ports.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Returns kBadRequest for an upgrade that is not served.
Status check_forward_upgrade(const HttpRequest& request);

// Requests a ticket for a port from the store.
using AskTicket = std::function<void(int port, std::function<void(Result<stream::Ticket>)>)>;

// Precondition: check_forward_upgrade() accepts the request.
void answer_forward(stream::StreamDialer& dialer, AskTicket ask,
                    const std::shared_ptr<Exchange>& exchange);

}  // namespace kubus::gateway
