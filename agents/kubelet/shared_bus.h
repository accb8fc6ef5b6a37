// A bus whose users share one subscription for each pattern: the server sends each message once,
// however many subscribers this process has. Loop thread only.
#pragma once

#include <memory>
#include <string>
#include <unordered_map>

#include "bus/ports/bus.h"

namespace kubus::kubelet {

class SharedBus final : public bus::Bus {
 public:
  explicit SharedBus(bus::Bus& bus) : bus_(bus) {}
  SharedBus(const SharedBus&) = delete;

  bool publish(const bus::Subject& subject, ByteView payload,
               const bus::Subject* reply = nullptr) override {
    return bus_.publish(subject, payload, reply);
  }
  [[nodiscard]] std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern& pattern,
                                                             Handler handler) override;
  [[nodiscard]] std::unique_ptr<bus::Subscription> watch_state(StateHandler handler) override {
    return bus_.watch_state(std::move(handler));
  }
  bool connected() const override { return bus_.connected(); }
  size_t max_payload() const override { return bus_.max_payload(); }

 private:
  struct Shared;
  class Handle;
  using ByPattern = std::unordered_map<std::string, std::shared_ptr<Shared>>;

  bus::Bus& bus_;
  std::shared_ptr<ByPattern> all_ = std::make_shared<ByPattern>();
  uint64_t next_ = 1;
};

}  // namespace kubus::kubelet
