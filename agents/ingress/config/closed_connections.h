// Answers 502 if a Pod closes its connection without a response. Pure.
//
// haproxy would make the client repeat the request, and log nothing. That is right only for an
// idempotent request on a reused connection, which the Pod may have closed as idle. But haproxy
// does it for a POST too, and before 3.0 even on a new connection, so a Guard would miss an outage.
#pragma once

#include <chrono>
#include <string>

namespace kubus::ingress {

extern const char* const kClosedConnectionScript;
// The section that the lines below need.
extern const char* const kAnsweredConnections;

// Returns the lines for a backend with this timeout of responses; 0: none.
std::string render_closed_connections(std::chrono::milliseconds timeout);

}  // namespace kubus::ingress
