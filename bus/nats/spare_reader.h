// Reads a connection's socket while the loop is busy with something else. The server closes a
// connection that leaves its messages unread for a second, which is meant for stopped processes.
#pragma once

#include <poll.h>
#include <sys/ioctl.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>

namespace kubus::bus {

inline int unread_bytes(int descriptor) {
  int bytes = 0;
  return ::ioctl(descriptor, FIONREAD, &bytes) == 0 ? bytes : 0;
}

class SpareReader {
 public:
  // Both functions run on its own thread. `read` reads once, and returns about how many bytes.
  // `wake_loop` must lead to note_turn(). The descriptor must stay open until it is destroyed.
  SpareReader(int descriptor, std::function<size_t()> read, std::function<void()> wake_loop)
      : descriptor_(descriptor),
        read_(std::move(read)),
        wake_loop_(std::move(wake_loop)),
        thread_([this] { run(); }) {}
  SpareReader(const SpareReader&) = delete;
  ~SpareReader() {
    {
      std::lock_guard lock(mutex_);
      over_ = true;
    }
    ended_.notify_one();
    thread_.join();
  }

  // Reports that the loop runs. Call it before handling the messages that have been read.
  void note_turn() {
    turn_ = Steady::now();
    woken_ = false;
  }

 private:
  using Steady = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds kIdleCheck{250}, kBusyCheck{25}, kBusyAfter{50};
  // A loop that is away for longer, or for more bytes, counts as stopped. Nothing else limits the
  // requests and replies that wait for it.
  static constexpr std::chrono::seconds kMaxAbsence{10};
  static constexpr size_t kMaxBytes = size_t{128} << 20;
  static constexpr int kMinBytes = 16 << 10;  // the kernel has room for more

  void run() {
    std::unique_lock lock(mutex_);
    auto pause = kIdleCheck;
    while (!ended_.wait_for(lock, pause, [this] { return over_.load(); })) {
      Steady::time_point turn = turn_;
      bool backlog = unread_bytes(descriptor_) >= kMinBytes && turn != missed_turn_;
      pause = backlog ? kBusyCheck : kIdleCheck;
      if (!backlog || Steady::now() - turn < kBusyAfter) continue;
      lock.unlock();
      read_until_turn_after(turn);
      lock.lock();
    }
  }

  void read_until_turn_after(Steady::time_point turn) {
    const Steady::time_point until = Steady::now() + kMaxAbsence;
    size_t bytes = 0;
    while (!over_ && turn_.load() == turn) {
      if (Steady::now() >= until || bytes >= kMaxBytes) return void(missed_turn_ = turn);
      pollfd readable{descriptor_, POLLIN, 0};
      if (::poll(&readable, 1, static_cast<int>(kBusyCheck.count())) <= 0) continue;
      if (unread_bytes(descriptor_) == 0) return;  // the loop handles the end of the connection
      bytes += read_();
      if (!woken_.exchange(true)) wake_loop_();
    }
  }

  const int descriptor_;
  const std::function<size_t()> read_;
  const std::function<void()> wake_loop_;
  std::atomic<Steady::time_point> turn_{Steady::now()};
  Steady::time_point missed_turn_;  // the last turn before it gave up
  std::atomic<bool> over_ = false, woken_ = false;
  std::mutex mutex_;
  std::condition_variable ended_;
  std::thread thread_;
};

}  // namespace kubus::bus
