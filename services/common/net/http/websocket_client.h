// Opens a WebSocket over TLS as a client. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "schemas/lib/base/result.h"
#include "services/common/net/http/http.h"

namespace kubus::http {

struct WebSocketTarget {
  std::string host, port;  // an address or a name; a number
  std::string path, protocol;
  Headers headers;
  std::string authority_pem;  // "": the system's authorities
  std::string server_name;    // that the server's certificate must have; "": the host
  bool verifies = true;
  std::string certificate_pem, key_pem;  // shown to the server; "": none
};

// A refusal by the server has the code of its HTTP status (kUnauthorized, kForbidden, kNotFound,
// else kUnavailable) and its body as the message.
using WebSocketDialed = std::function<void(Result<std::shared_ptr<WebSocket>>)>;

// Calls `done` once, after this has returned, unless the result was destroyed before. The socket
// sends pings, and is gone if the server stays silent.
std::shared_ptr<void> dial_websocket(boost::asio::io_context& loop, WebSocketTarget target,
                                     WebSocketDialed done);

}  // namespace kubus::http
