// The gateway without sockets: simulated clients pass their requests directly.
#pragma once

#include <memory>

#include "services/gateway/gateway.h"
#include "services/gateway/webhooks/caller.h"
#include "tests/sim/cluster/webhook_server.h"

namespace kubus::sim {

class GatewayProgram {
 public:
  GatewayProgram(bus::Ports ports, kit::ClientOptions options)
      : gateway_(ports, std::move(options), nullptr, dialer_),
        server_(make_webhook_server(ports)),
        webhooks_(ports, gateway_.client().subjects(), *server_,
                  std::bind_front(&gateway::Conversions::convert, &gateway_.conversions())) {}
  gateway::Gateway& gateway() { return gateway_; }

 private:
  // Byte streams don't use the bus, so they can't be simulated.
  struct NoDialer : stream::StreamDialer {
    std::unique_ptr<stream::Stream> connect(const stream::Ticket&,
                                            stream::Stream::Handlers) override {
      return nullptr;
    }
  };
  NoDialer dialer_;
  gateway::Gateway gateway_;
  std::unique_ptr<reach::Https> server_;
  gateway::WebhookCaller webhooks_;
};

}  // namespace kubus::sim
