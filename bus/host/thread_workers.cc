#include "bus/host/thread_workers.h"

#include <algorithm>
#include <system_error>

#include "bus/ports/lanes.h"

// Of tcmalloc, which most programs use; null without it.
extern "C" void MallocExtension_MarkThreadIdle() __attribute__((weak));

namespace kubus::bus {

// The lanes of hanging_lane(). Their threads share this, because they may outlive the workers.
struct ThreadWorkers::Hanging : std::enable_shared_from_this<Hanging> {
  // Returns false, and leaves the task, if the machine has no thread for it.
  bool run(std::string_view lane, Task* task) {
    std::lock_guard lock(mutex);
    auto [at, fresh] = lanes.try_emplace(std::string(lane));
    try {
      if (fresh) std::thread(&Hanging::work, shared_from_this(), at->first).detach();
    } catch (const std::system_error&) {
      lanes.erase(at);
      return false;
    }
    at->second.push_back(std::move(*task));
    return true;
  }

  void work(const std::string& lane) {
    std::unique_lock lock(mutex);
    std::deque<Task>& tasks = lanes.at(lane);
    while (post && !tasks.empty()) {
      Task task = std::move(tasks.front());
      tasks.pop_front();
      lock.unlock();
      task.job();
      task.job = nullptr;
      lock.lock();
      if (post) post(std::move(task.done));
    }
    if (post) lanes.erase(lane);
  }

  std::mutex mutex;
  std::function<void(std::function<void()>)> post;  // empty: the workers have ended
  std::map<std::string, std::deque<Task>> lanes;    // each has a thread
};

ThreadWorkers::ThreadWorkers(int threads, std::function<void(std::function<void()>)> post)
    : post_(std::move(post)), hanging_(std::make_shared<Hanging>()) {
  hanging_->post = post_;
  for (int i = 0; i < threads; ++i)
    threads_.emplace_back([this, wake = &wakes_.emplace_back()] { work(*wake); });
}

ThreadWorkers::~ThreadWorkers() {
  {
    std::scoped_lock lock(mutex_, hanging_->mutex);
    over_ = true;
    hanging_->post = nullptr;
  }
  for (std::condition_variable& wake : wakes_) wake.notify_one();
  for (std::thread& t : threads_) t.join();
}

void ThreadWorkers::run(std::string_view lane, std::function<void()> job,
                        std::function<void()> done) {
  Task task{std::move(job), std::move(done)};
  if (lane.starts_with(kHangingLanePrefix) && hanging_->run(lane, &task)) return;
  std::unique_lock lock(mutex_);
  auto found = lanes_.find(lane);
  if (found == lanes_.end()) found = lanes_.emplace(std::string(lane), Lane()).first;
  Lane& queue = found->second;
  queue.tasks.push_back(std::move(task));
  // A thread checks the lanes after each job, so only a lane that was idle needs another thread.
  if (queue.busy || queue.tasks.size() > 1 || idle_.empty()) return;
  std::condition_variable* wake = idle_.back();
  idle_.pop_back();
  lock.unlock();
  wake->notify_one();
}

ThreadWorkers::Lane* ThreadWorkers::runnable() {
  for (auto& [name, lane] : lanes_) {
    if (!lane.busy && !lane.tasks.empty()) return &lane;
  }
  return nullptr;
}

void ThreadWorkers::await_work(std::condition_variable& wake, std::unique_lock<std::mutex>& lock) {
  idle_.push_back(&wake);
  auto woken = [&] { return over_ || std::ranges::count(idle_, &wake) == 0; };
  if (wake.wait_for(lock, std::chrono::seconds(1), woken)) return;
  // Each thread would otherwise keep up to 4 MiB that it has freed.
  if (MallocExtension_MarkThreadIdle != nullptr) MallocExtension_MarkThreadIdle();
  wake.wait(lock, woken);
}

void ThreadWorkers::work(std::condition_variable& wake) {
  std::unique_lock lock(mutex_);
  while (!over_) {
    Lane* lane = runnable();
    if (lane == nullptr) {
      await_work(wake, lock);
      continue;
    }
    Task task = std::move(lane->tasks.front());
    lane->tasks.pop_front();
    lane->busy = true;
    lock.unlock();
    task.job();
    post_(std::move(task.done));
    task.job = nullptr;
    lock.lock();
    lane->busy = false;
  }
}

}  // namespace kubus::bus
