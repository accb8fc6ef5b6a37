// Runs blocking code as a part of the loop. It has a thread for its stack only: the loop thread
// waits while it runs, so it may use all that the loop thread may, and simulations stay
// deterministic.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>

namespace kubus::bus {

class Coroutine {
 public:
  // `body` starts with the first resume(), and must not throw.
  explicit Coroutine(std::function<void()> body) : body_(std::move(body)) {}
  // Resumes the body until it has returned.
  ~Coroutine() {
    ending_ = true;
    if (!thread_.joinable()) return;
    if (!done_) resume();
    thread_.join();
  }
  Coroutine(const Coroutine&) = delete;
  Coroutine& operator=(const Coroutine&) = delete;

  // Runs the body until it calls suspend() or returns. Requires !done().
  void resume() {
    std::unique_lock lock(mutex_);
    inside_ = true;
    if (!thread_.joinable()) thread_ = std::thread([this] { run(); });
    turn_.notify_one();
    turn_.wait(lock, [this] { return !inside_; });
  }
  bool done() const { return done_; }

  // For the body. Blocks until the next resume(). Returns false if the body must return instead.
  bool suspend() {
    if (ending_) return false;
    std::unique_lock lock(mutex_);
    inside_ = false;
    turn_.notify_one();
    turn_.wait(lock, [this] { return inside_; });
    return !ending_;
  }

 private:
  void run() {
    body_();
    std::lock_guard lock(mutex_);
    done_ = true;
    inside_ = false;
    turn_.notify_one();
  }

  std::function<void()> body_;
  std::mutex mutex_;
  std::condition_variable turn_;
  bool inside_ = false, done_ = false, ending_ = false;
  std::thread thread_;
};

}  // namespace kubus::bus
