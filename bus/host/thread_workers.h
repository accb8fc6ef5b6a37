// Workers on threads: jobs of one lane one after another, different lanes at once.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "bus/ports/ports.h"

namespace kubus::bus {

class ThreadWorkers : public Workers {
 public:
  // `post`: runs a function on the loop, from any thread.
  ThreadWorkers(int threads, std::function<void(std::function<void()>)> post);
  // Waits for the jobs that run, except in a hanging_lane(); those that wait are dropped.
  ~ThreadWorkers() override;
  void run(std::string_view lane, std::function<void()> job, std::function<void()> done) override;

 private:
  struct Task {
    std::function<void()> job, done;
  };
  struct Lane {
    std::deque<Task> tasks;
    bool busy = false;
  };
  struct Hanging;
  void work(std::condition_variable& wake);
  void await_work(std::condition_variable& wake, std::unique_lock<std::mutex>& lock);
  Lane* runnable();

  std::function<void(std::function<void()>)> post_;
  std::shared_ptr<Hanging> hanging_;
  std::mutex mutex_;
  std::deque<std::condition_variable> wakes_;  // one for each thread
  // The last one gets the next job: its stack and its cache of the allocator are still warm.
  std::vector<std::condition_variable*> idle_;
  std::map<std::string, Lane, std::less<>> lanes_;
  bool over_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace kubus::bus
