// exec and attach over SPDY/3.1, where each channel is a stream that the client opens. Loop thread
// only.
#pragma once

#include <memory>

#include "services/gateway/streams/channels.h"

namespace kubus::gateway {

// nullptr: the client requests no upgrade to SPDY, or offers no protocol that is served.
const ChannelProtocol* choose_spdy_channels(const HttpRequest& request);

// Accepts the upgrade. The result has the messages of v5.channel.k8s.io. It holds back output, and
// its close(), until the client has opened all streams that the request's options name.
std::shared_ptr<WebSocket> accept_spdy_channels(Exchange& exchange,
                                                const ChannelProtocol& protocol);

}  // namespace kubus::gateway
