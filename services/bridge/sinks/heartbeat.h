// The target of the type Heartbeat. It gets no messages, but a GET at each interval in which
// TargetContext::vouch succeeds. Loop thread only.
#pragma once

#include "services/bridge/sinks/endpoint.h"

namespace kubus::bridge {

std::unique_ptr<TargetSink> make_heartbeat(TargetContext context, bus::Duration interval,
                                           Endpoint endpoint, std::unique_ptr<HttpClient> client);

}  // namespace kubus::bridge
