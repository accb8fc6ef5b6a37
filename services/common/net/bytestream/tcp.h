// A TCP connection as a stream: channel kIn is sent, kOut is received, and the stream ends when the
// server closes the connection. Loop thread only.
#pragma once

#include <string>

#include "services/common/net/bytestream/ports.h"

namespace boost::asio {
class io_context;
}

namespace kubus::stream {

// Calls `done` once: with the open stream, or with kUnavailable and the reason. `address` is an IP
// address; names aren't resolved.
void dial_tcp(boost::asio::io_context& loop, const std::string& address, int port,
              StreamHost::Dialed done);

}  // namespace kubus::stream
