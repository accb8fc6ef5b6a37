// The network for probes. Adapters: edge/ (sockets) and fake/. Every call returns at once and calls
// its completion exactly once, later, on the loop thread; never after the Network is destroyed.
// Errors: kTimeout, kUnavailable with the reason.
#pragma once

#include <functional>
#include <string>

#include "bus/ports/clock.h"
#include "schemas/lib/base/result.h"
#include "services/common/net/messages/messages.h"

namespace kubus::kubelet {

struct HttpGet {
  bool tls = false;  // the certificate isn't verified
  std::string host;  // an address or a name
  int port = 0;
  std::string path;
  http::Headers headers;
};

using http::ClientAnswer;

class Network {
 public:
  virtual ~Network() = default;
  // Sends one request; doesn't follow redirects.
  virtual void get(const HttpGet& request, bus::Duration timeout,
                   std::function<void(Result<ClientAnswer>)> done) = 0;
  virtual void connect(const std::string& host, int port, bus::Duration timeout,
                       std::function<void(Status)> done) = 0;
  // Calls gRPC's health service; succeeds if it returns SERVING.
  virtual void health(const std::string& host, int port, const std::string& service,
                      bus::Duration timeout, std::function<void(Status)> done) = 0;
};

}  // namespace kubus::kubelet
