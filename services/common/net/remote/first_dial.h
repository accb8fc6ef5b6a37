// Connects to the first of several gateways that answers. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "bus/ports/clock.h"
#include "services/common/net/http/websocket_client.h"

namespace kubus::remote {

// Starts a connection, and calls back after it has returned. Destroying the result cancels it.
using Dial = std::function<std::shared_ptr<void>(http::WebSocketDialed)>;

// Works as a Dial. Starts each of `dials` (at least one) when an earlier one has failed or a second
// has passed. `done` gets the first socket or kUnauthorized, else the error of the first dial.
std::shared_ptr<void> dial_first(bus::Clock& clock, std::vector<Dial> dials,
                                 http::WebSocketDialed done);

}  // namespace kubus::remote
