// The bus as the workers see it. A member without a majority has a bus but no store, and each read
// for a Pod would wait for its timeout. So the bus counts as disconnected if the first list of Pods
// is overdue, and Pods start with the last known objects. Loop thread only.
#pragma once

#include "bus/kit/client.h"
#include "bus/kit/informer.h"

namespace kubus::kubelet {

class StoreLink final : public bus::Bus {
 public:
  StoreLink(bus::Ports ports, const kit::Client& client, const kit::Informer& pods)
      : ports_(ports), pods_(pods), overdue_(ports.clock.now() + client.options().timeout) {}

  // Returns the ports with this bus.
  bus::Ports ports() {
    return {*this, ports_.clock, ports_.random, ports_.log, ports_.workers, ports_.kinds};
  }

  bool connected() const override {
    return ports_.bus.connected() && (pods_.synced() || ports_.clock.now() < overdue_);
  }

  bool publish(const bus::Subject& subject, ByteView payload, const bus::Subject* reply) override {
    return ports_.bus.publish(subject, payload, reply);
  }
  std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern& pattern,
                                               Handler handler) override {
    return ports_.bus.subscribe(pattern, std::move(handler));
  }
  std::unique_ptr<bus::Subscription> watch_state(StateHandler handler) override {
    return ports_.bus.watch_state(std::move(handler));
  }
  size_t max_payload() const override { return ports_.bus.max_payload(); }

 private:
  bus::Ports ports_;
  const kit::Informer& pods_;
  bus::Instant overdue_;
};

}  // namespace kubus::kubelet
