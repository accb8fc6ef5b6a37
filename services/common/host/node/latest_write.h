// Writes the versions of one file on a worker, so that a sync never blocks the loop. If the disk is
// slow, versions that are already outdated are skipped. Loop thread only.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "bus/kit/background.h"

namespace kubus::agents {

class LatestWrite {
 public:
  LatestWrite(bus::Ports ports, const char* lane) : ports_(ports), lane_(lane) {}

  // `write` must own all that it uses. Its failure is logged.
  void run(std::function<Status()> write) {
    uint64_t version = ++*latest_;
    kit::run_in_background(ports_, lane_, [version, latest = latest_, write = std::move(write)] {
      return version == *latest ? write() : Status();
    });
  }

 private:
  bus::Ports ports_;
  const char* lane_;
  std::shared_ptr<std::atomic<uint64_t>> latest_ = std::make_shared<std::atomic<uint64_t>>(0);
};

}  // namespace kubus::agents
