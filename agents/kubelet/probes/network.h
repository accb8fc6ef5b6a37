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

using http::ClientAnswer;
using http::ClientRequest;

class Network {
 public:
  virtual ~Network() = default;
  // Sends one request, and adds Host. Doesn't follow redirects or verify the certificate.
  virtual void get(const ClientRequest& request,
                   std::function<void(Result<ClientAnswer>)> done) = 0;
  virtual void connect(const std::string& host, int port, bus::Duration timeout,
                       std::function<void(Status)> done) = 0;
  // Calls gRPC's health service; succeeds if it returns SERVING.
  virtual void health(const std::string& host, int port, const std::string& service,
                      bus::Duration timeout, std::function<void(Status)> done) = 0;
};

}  // namespace kubus::kubelet
