// Bounds the memory of a component that waits for its election. Its reconcilers are paused, so they
// keep the key of every object that changes, also after its deletion. A new instance has only the
// keys of present objects, and knows as much as one after a restart. Loop thread only.
#pragma once

#include <memory>
#include <utility>

#include "bus/kit/work_queue.h"
#include "bus/ports/ports.h"

namespace kubus::kit {

// Owns a Component(ports, options), and replaces it about once per interval unless it leads().
template <class Component, class Options>
class RenewedStandby {
 public:
  RenewedStandby(bus::Ports ports, Options options,
                 bus::Duration interval = std::chrono::minutes(10))
      : ports_(ports), options_(std::move(options)), interval_(interval) {
    renew();
  }
  RenewedStandby(const RenewedStandby&) = delete;

 private:
  void renew() {
    if (!component_ || !component_->leads()) {
      component_.reset();
      component_ = std::make_unique<Component>(ports_, options_);
    }
    // A new candidate counts the leader's silence from zero, so two must not be renewed together.
    timer_ =
        ports_.clock.after(backoff(ports_.random, interval_, interval_, 1), [this] { renew(); });
  }

  bus::Ports ports_;
  Options options_;
  bus::Duration interval_;
  std::unique_ptr<Component> component_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::kit
