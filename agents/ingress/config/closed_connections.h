// Answers 502 if a Pod closes a new connection without a response. Pure.
//
// haproxy does that itself from 3.0 on. Debian 12's does it only for the first request of an
// HTTP/1 client. It makes other clients repeat the request, and logs nothing, so a Guard would miss
// the failures. That is right only for a reused connection, which the Pod may have closed as idle.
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
