// A TLS connection that carries another protocol after an upgrade.
#pragma once

#include <memory>
#include <string>

#include "services/common/net/http/http.h"
#include "services/common/net/http/tls_stream.h"

namespace kubus::http {

// Messages are the connection's bytes, split anywhere. `early`: bytes that were read behind the
// request. `keep`: lives as long as the socket.
std::shared_ptr<WebSocket> open_tunnel(TlsStream stream, std::string early,
                                       std::shared_ptr<void> keep);

}  // namespace kubus::http
