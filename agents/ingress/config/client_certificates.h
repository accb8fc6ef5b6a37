// Checks the client certificate of each request. Pure.
#pragma once

#include <string>

#include "agents/ingress/routing/model.h"

namespace kubus::ingress {

// Returns lines for a backend, which must come before any change of the header Host. A certificate
// is valid only if the handshake named the request's host, and used the guard's authority. The
// answer is 421 if the handshake named another host, 400 without a necessary certificate, and 403
// for a wrong subject. The backend gets the result in the headers of ingress-nginx.
std::string render_client_guard(const ClientGuard& guard);

}  // namespace kubus::ingress
