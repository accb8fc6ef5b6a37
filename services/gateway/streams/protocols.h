// Protocols that clients offer when they ask for an upgrade to a WebSocket or to SPDY.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

bool is_websocket(const HttpRequest& request);

// The elements of the comma-separated lists in all headers of that name.
std::vector<std::string> header_items(const HttpRequest& request, std::string_view name);

// The first of `known` that a client offers with an upgrade to SPDY/3.1; nullopt if it offers none
// of them, or requests no such upgrade.
std::optional<std::string> choose_spdy_protocol(const HttpRequest& request,
                                                const std::vector<std::string>& known);
// Accepts that upgrade. The result carries the bytes of SPDY.
std::shared_ptr<WebSocket> accept_spdy(Exchange& exchange, const std::string& protocol);

// In the client's order, without the bearer token.
std::vector<std::string> offered_protocols(const HttpRequest& request);

// The first of `known` that the client offers; nullopt if it offers others only. A client that
// offers none accepts "".
std::optional<std::string> choose_protocol(const HttpRequest& request,
                                           const std::vector<std::string>& known);

// Browsers can't send an Authorization header with a WebSocket: the token comes as a subprotocol,
// "base64url.bearer.authorization.k8s.io.TOKEN". Returns "" if there is none, kUnauthorized if it
// is malformed or the only subprotocol (the answer has to name another).
Result<std::string> protocol_bearer(const HttpRequest& request);

}  // namespace kubus::gateway
