// A TLS connection that becomes a WebSocket.
#pragma once

#include <memory>
#include <string_view>

#include "services/common/net/http/http.h"
#include "services/common/net/http/tls_stream.h"
#include "services/common/net/http/websocket_client.h"

namespace kubus::http {

// `keep`: lives as long as the socket.
std::shared_ptr<WebSocket> accept_websocket(TlsStream stream, const HttpRequest& request,
                                            std::string_view protocol, std::shared_ptr<void> keep);
// As the client.
void open_websocket(TlsStream stream, const WebSocketTarget& target, std::shared_ptr<void> keep,
                    WebSocketDialed done);

}  // namespace kubus::http
