// A TLS client inside a stream to a port. Loop thread only.
#pragma once

#include <memory>

#include "services/common/bytestream/ports.h"

namespace kubus::stream {

// As StreamDialer::connect(), but kIn is encrypted and kOut is decrypted; `opened` follows the
// handshake. The server's certificate isn't verified: the ticket determines the Pod.
std::unique_ptr<Stream> connect_tls(StreamDialer& dialer, const Ticket& ticket,
                                    Stream::Handlers handlers);

}  // namespace kubus::stream
