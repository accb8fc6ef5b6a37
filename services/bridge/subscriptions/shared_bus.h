// A Bus on which all followers of a subject share one subscription: the server sends each event
// once, however many Subscriptions follow its lane. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "bus/ports/bus.h"

namespace kubus::bridge {

class SharedBus final : public bus::Bus {
 public:
  explicit SharedBus(bus::Bus& bus) : bus_(bus) {}

  bool publish(const bus::Subject& subject, ByteView payload, const bus::Subject* reply) override {
    return bus_.publish(subject, payload, reply);
  }
  std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern& pattern,
                                               Handler handler) override;
  std::unique_ptr<bus::Subscription> watch_state(StateHandler handler) override {
    return bus_.watch_state(std::move(handler));
  }
  bool connected() const override { return bus_.connected(); }
  size_t max_payload() const override { return bus_.max_payload(); }

 private:
  struct Group;
  struct Member;
  bus::Bus& bus_;
  std::map<std::string, std::weak_ptr<Group>> groups_;  // by pattern
};

}  // namespace kubus::bridge
