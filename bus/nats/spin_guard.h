// Detects a login that never returns. libnats 3.4 ignores errors while it waits for the
// server's answer: after its timeout it loops until the answer comes, and nothing can stop it.
// The process must end then; the supervisor starts it again.
#pragma once

#include <pthread.h>

#include <atomic>
#include <chrono>
#include <ctime>

namespace kubus::bus {

// Measures processor time, so a process that is starved or suspended doesn't count.
class SpinGuard {
 public:
  // Call these two on the thread that logs in.
  void begin() {
    if (::pthread_getcpuclockid(::pthread_self(), &clock_) != 0) return;
    began_ = used();
    running_ = true;
  }
  void end() { running_ = false; }

  // Any thread.
  bool spins() const { return running_ && used() - began_ > kMaxTime && running_; }

 private:
  static constexpr std::chrono::seconds kMaxTime{3};

  std::chrono::nanoseconds used() const {
    timespec time{};
    ::clock_gettime(clock_, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
  }

  clockid_t clock_{};
  std::chrono::nanoseconds began_{};
  std::atomic<bool> running_ = false;
};

}  // namespace kubus::bus
