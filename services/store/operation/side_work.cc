#include "services/store/operation/side_work.h"

#include <fmt/format.h>

#include "schemas/lib/base/check.h"
#include "services/store/errors/errors.h"

namespace kubus::store {
namespace {

constexpr uint64_t kWorkInTurn = 50'000;  // about 5 ms
constexpr bus::Duration kTimeInTurn = std::chrono::milliseconds(15);
constexpr size_t kMaxJobsOfSource = 1024;
// In each round one of the concurrent writers of an object succeeds.
constexpr int kMaxSideRounds = 64;
constexpr bus::Duration kMaxSideWait = std::chrono::minutes(1);

Error too_many_checks(const std::string& source) {
  return too_busy(fmt::format("too many requests wait for the checks of {}", source));
}

}  // namespace

uint64_t SideWork::work_in_turn() const {
  return ports_.clock.now() - began_ < kTimeInTurn ? kWorkInTurn : 0;
}

const void* SideWork::find_any(std::string_view key) const {
  if (!results_) return nullptr;
  auto found = results_->by_key.find(key);
  return found == results_->by_key.end() ? nullptr : found->second.get();
}

Wait SideWork::defer(std::string source, std::string key, Job job) {
  added_.push_back({std::move(source), std::move(key), std::move(job)});
  return Wait::kWorker;
}

void SideWork::begin(const Incoming& incoming) {
  results_ = incoming.side_results;
  began_ = ports_.clock.now();
  added_.clear();
}

Status SideWork::start(Incoming* incoming) {
  std::vector<Task> tasks = std::exchange(added_, {});
  results_.reset();
  if (tasks.empty()) return {};
  for (const Task& task : tasks) {
    if (Status st = check_room(task.source); !st) return st;
  }
  if (!incoming->side_results) incoming->side_results = std::make_shared<SideResults>();
  if (!incoming->side_results->status) return incoming->side_results->status;
  if (++incoming->side_results->rounds > kMaxSideRounds)
    return Error(Code::kConflict, "the objects kept changing while their rules were checked");
  incoming->side_results->open = tasks.size();
  auto request = std::make_shared<const Incoming>(*incoming);
  for (Task& task : tasks) {
    task.request = request;
    enqueue(std::move(task));
  }
  schedule();
  return {};
}

void SideWork::run(std::string source, std::function<void()> job,
                   std::function<void(Status)> done) {
  if (Status st = check_room(source); !st) return done(std::move(st));
  // Any result shows that it ran.
  Job marked = [job = std::move(job)] {
    job();
    return std::make_shared<bool>();
  };
  enqueue({std::move(source), "", std::move(marked), nullptr, std::move(done),
           ports_.clock.now() + kMaxSideWait});
  schedule();
}

Status SideWork::check_room(const std::string& source) const {
  auto queue = queues_.find(source);
  if (queue == queues_.end() || queue->second.size() < kMaxJobsOfSource) return {};
  return too_many_checks(source);
}

void SideWork::enqueue(Task task) {
  auto [queue, fresh] = queues_.try_emplace(task.source);
  if (fresh) ready_.push_back(task.source);
  queue->second.push_back(std::move(task));
}

bool SideWork::is_late(const Task& task) const {
  if (!task.request) return ports_.clock.now() > task.expires;
  return task.request->is_late(ports_.clock.wall_ns() / 1'000'000);
}

void SideWork::schedule() {
  for (int lane = 0; lane < kThreads && !ready_.empty(); ++lane) {
    if (std::exchange(busy_[lane], true)) continue;
    std::deque<Task>& queue = queues_.at(ready_.front());
    ready_.pop_front();
    auto task = std::make_shared<Task>(std::move(queue.front()));
    queue.pop_front();
    // The executor refuses a late request before it needs a result.
    if (is_late(*task)) task->job = nullptr;
    auto result = std::make_shared<std::pair<std::shared_ptr<const void>, Status>>();
    ports_.workers.run(
        fmt::format("side {}", lane),
        [job = std::move(task->job), result] {
          if (job) result->second = contain([&] { result->first = job(); });
        },
        lifetime_.bind([this, lane, task, result] {
          busy_[lane] = false;
          finish(*task, std::move(result->first), result->second);
        }));
  }
}

void SideWork::finish(const Task& task, std::shared_ptr<const void> result, Status ran) {
  if (!ran) ports_.log.error(task.source + ": " + ran.error().message);
  if (queues_.at(task.source).empty()) {
    queues_.erase(task.source);
  } else {
    ready_.push_back(task.source);
  }
  if (!task.request) {
    task.done(result || !ran ? ran : too_many_checks(task.source));
    return schedule();
  }
  SideResults& results = *task.request->side_results;
  results.by_key[task.key] = std::move(result);
  if (!ran) results.status = std::move(ran);
  if (--results.open == 0) done_(*task.request);
  schedule();
}

}  // namespace kubus::store
