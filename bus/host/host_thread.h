// Runs a second Host of a process on a thread of its own, until it is destroyed. Signals are left
// to the first.
#pragma once

#include <thread>

#include "bus/host/host.h"

namespace kubus::bus {

class HostThread {
 public:
  explicit HostThread(Host& host) : host_(host) {
    host.on_terminate([] {});
    thread_ = std::thread([&host] { host.run(); });
  }
  ~HostThread() {
    host_.post([this] { host_.stop(); });
    thread_.join();
  }
  HostThread(const HostThread&) = delete;

 private:
  Host& host_;
  std::thread thread_;
};

}  // namespace kubus::bus
