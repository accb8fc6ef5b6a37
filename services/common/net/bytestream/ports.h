// Ports for opening byte streams: a kubelet admits clients with a ticket, gateway and CLI connect
// with one. Adapters: server.h and client.h. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "bus/ports/ports.h"
#include "services/common/net/bytestream/stream.h"

namespace kubus::stream {

struct Admission {
  std::string ticket, client_key;
};

class StreamHost {
 public:
  // Called when the client with the ticket has connected. Must call listen() before it returns.
  using Accept = std::function<void(std::unique_ptr<Stream>)>;

  virtual ~StreamHost() = default;
  // Admits the client with that ticket once, within `valid`. Returns kTooManyRequests, or kTimeout
  // if the ticket has expired.
  virtual Status expect(const Admission& admission, bus::Duration valid, Accept accept) = 0;
  // Opens a TCP connection from this machine, as a stream (tcp.h). The caller checks the address.
  using Dialed = std::function<void(Result<std::unique_ptr<Stream>>)>;
  virtual void dial(const std::string& address, int port, Dialed done) = 0;
  // What clients connect to, and the public key that identifies it.
  virtual const std::string& endpoint() const = 0;
  virtual const std::string& public_key() const = 0;
};

// The store's answer to `connect`.
struct Ticket {
  std::string endpoint, server_key, client_key, client_secret, id;
};

class StreamDialer {
 public:
  virtual ~StreamDialer() = default;
  // Connects. Errors are reported through `ended`: kForbidden (the ticket was refused),
  // kUnavailable (no server, or the connection broke), kTimeout.
  virtual std::unique_ptr<Stream> connect(const Ticket& ticket, Stream::Handlers handlers) = 0;
};

}  // namespace kubus::stream
