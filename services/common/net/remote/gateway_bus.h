// The Bus of a program on another machine: one WebSocket to a gateway, which acts on behalf of the
// authenticated user. It carries requests to the store and their replies, the events of lanes,
// the usage that kubelets report, and byte streams. Other subjects are refused. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "bus/ports/bus.h"
#include "bus/ports/clock.h"
#include "services/common/net/bytestream/ports.h"
#include "services/common/net/http/websocket_client.h"

namespace kubus::remote {

struct GatewayBusOptions {
  // Starts a connection. Destroying the result cancels it.
  std::function<std::shared_ptr<void>(http::WebSocketDialed)> dial;
  // Called once, when the first attempt has failed, the credentials are no longer accepted or a
  // lane was refused. Nothing arrives afterwards. After other errors the bus connects again.
  std::function<void(Error)> failed;
};

class GatewayBus final : public bus::Bus {
 public:
  GatewayBus(bus::Clock& clock, GatewayBusOptions options);
  ~GatewayBus() override;
  GatewayBus(const GatewayBus&) = delete;

  // As the gateway reports them. They are needed to build subjects, and set once connected.
  const std::string& cluster() const;
  const std::string& user() const;
  // The version of the gateway's program; "" for 0.1.0.
  const std::string& release() const;
  // Opens the streams of tickets that came over this bus. Must not outlive it.
  std::unique_ptr<stream::StreamDialer> dialer();

  bool publish(const bus::Subject& subject, ByteView payload, const bus::Subject* reply) override;
  std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern& pattern,
                                               Handler handler) override;
  std::unique_ptr<bus::Subscription> watch_state(StateHandler handler) override;
  bool connected() const override;
  size_t max_payload() const override;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace kubus::remote
