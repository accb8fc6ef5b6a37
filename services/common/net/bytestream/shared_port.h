// One TCP port for byte streams and TLS; a connection's first byte tells them apart. ZeroMQ can't
// adopt a connection, so the bytes of streams are relayed to its Unix socket. Loop thread only.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "schemas/lib/base/result.h"

namespace boost::asio {
class io_context;
}

namespace kubus::stream {

struct SharedPortOptions {
  std::string address;
  uint16_t port = 0;        // 0: any free one
  std::string socket_name;  // of ZeroMQ's abstract Unix socket
  // Receives and owns the descriptor of a connection that starts with a TLS handshake. Not set:
  // such connections are closed.
  std::function<void(int descriptor)> on_tls;
  // Returns how many connections may be relayed now. Further ones are closed.
  std::function<size_t()> max_relayed;
  size_t max_silent = 512;  // connections without a first byte; the oldest is closed for a new one
  std::chrono::milliseconds max_silence = std::chrono::seconds(10);
};

class SharedPort {
 public:
  // Returns kUnavailable if it can't listen there.
  static Result<std::unique_ptr<SharedPort>> open(boost::asio::io_context& loop,
                                                  SharedPortOptions options);
  ~SharedPort();  // relayed connections end when ZeroMQ closes them
  SharedPort(const SharedPort&) = delete;
  SharedPort& operator=(const SharedPort&) = delete;

  uint16_t port() const;

 private:
  struct Impl;
  explicit SharedPort(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace kubus::stream
