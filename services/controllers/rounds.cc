#include "services/controllers/rounds.h"

#include <algorithm>
#include <utility>

#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/check.h"
#include "services/common/kinds/guards/delegation.h"

namespace kubus::controllers {
namespace {

// At once. Each has a thread, and can wait long for a webhook.
constexpr size_t kMaxRounds = 32, kMaxRoundsInNamespace = 4;
constexpr bus::Duration kMaxRoundRetry = std::chrono::seconds(5);

}  // namespace

BlockingRun::BlockingRun(Shared& shared, std::optional<kit::Fence> fence,
                         std::function<void(BlockingRun&)> body, std::function<void()> done)
    : shared_(shared),
      fence_(std::move(fence)),
      done_(std::move(done)),
      coroutine_([this, body = std::move(body)] { body(*this); }) {}

void BlockingRun::resume() {
  coroutine_.resume();
  if (coroutine_.done()) return std::exchange(done_, nullptr)();
  if (order_) {
    sending_ = test_requests::send(shared_.ports, shared_.client.subjects(),
                                   shared_.client.options().actor, *std::exchange(order_, {}),
                                   [this](Replies replies) {
                                     replies_ = std::move(replies);
                                     resume();
                                   });
    return;
  }
  shared_.client.call(std::move(request_), lifetime_.bind([this](Result<kit::Answer> answer) {
    answer_.emplace(std::move(answer));
    resume();
  }));
}

Result<kit::Answer> BlockingRun::call(wire::RequestT request) {
  request_ = std::move(request);
  if (fence_) {
    request_.lease = fence_->lease;
    request_.epoch = fence_->epoch;
  }
  if (!coroutine_.suspend()) return Error(Code::kUnavailable, "this process no longer leads");
  Result<kit::Answer> answer = *std::exchange(answer_, std::nullopt);
  for (size_t i = 0; answer && i < answer->reply().outcomes()->size(); ++i) {
    if (Status s = kit::status_of(answer->outcome(i)); !s) return s.error();
  }
  return answer;
}

BlockingRun::Replies BlockingRun::send_tests(const test_requests::Order& order) {
  order_ = order;
  if (!coroutine_.suspend()) return Error(Code::kUnavailable, "this process no longer leads");
  return replies_;
}

DelegatedSource::DelegatedSource(inquiry::Source& cluster, const ObjectKey& delegator)
    : cluster_(cluster), source_(guards::source_of(delegator)) {}

Result<kit::Answer> DelegatedSource::call(wire::RequestT request) {
  request.source = source_;
  return cluster_.call(std::move(request));
}

void Rounds::set_fence(std::optional<kit::Fence> fence) {
  jobs_.clear();
  running_.clear();
  queued_.clear();
  leading_since_ = shared_.ports.clock.wall_seconds();
  leads_ = fence.has_value();
  fence_ = std::move(fence);
}

void Rounds::wake(const ObjectKey& key, bus::Duration delay) {
  if (!leads_) return;
  Job& job = jobs_[key];
  job.again = job.run != nullptr;
  if (!job.run)
    job.timer = shared_.ports.clock.after(delay, [this, key] { start(ObjectKey(key)); });
}

void Rounds::forget(const ObjectKey& key) {
  jobs_.erase(key);
  pass_room_on(key);
}

std::optional<bus::Duration> Rounds::until(int64_t seconds, bus::Duration longest) const {
  const bus::Duration left =
      std::chrono::seconds(seconds) - bus::Duration(shared_.ports.clock.wall_ns());
  return std::clamp(left, bus::Duration(0), longest);
}

// Replaces the timer that calls it, so `key` must not lie in that.
void Rounds::start(const ObjectKey& key) {
  Job& job = jobs_.at(key);
  if (!has_room(key)) {
    if (!std::exchange(job.queued, true)) queued_.push_back(key);
    return;
  }
  running_.insert(key);
  auto body = [this, key, &job](BlockingRun& cluster) {
    if (Status ran = contain([&] { job.next = body_(cluster, key); }); !ran) job.next = ran.error();
  };
  job.run = std::make_unique<BlockingRun>(shared_, fence_, body, [this, key] { finish(key); });
  job.run->resume();
}

void Rounds::finish(const ObjectKey& key) {
  Job& job = jobs_.at(key);
  job.run.reset();
  pass_room_on(key);
  if (!job.next) {
    if (job.retry == kMaxRoundRetry)
      shared_.ports.log.warn(key.str() + ": " + job.next.error().message);
    return wake(key, std::exchange(job.retry, backoff_delay(job.retry, kMaxRoundRetry, 1)));
  }
  job.retry = Job().retry;
  if (job.again) return wake(key);
  if (*job.next) wake(key, **job.next);
}

bool Rounds::has_room(const ObjectKey& key) const {
  return running_.size() < kMaxRounds && std::ranges::count(running_, key.ns, &ObjectKey::ns) <
                                             std::ptrdiff_t{kMaxRoundsInNamespace};
}

// Gives the room of a round to those that wait. They start in order, or wait again.
void Rounds::pass_room_on(const ObjectKey& key) {
  running_.erase(key);
  size_t woken = 0;
  std::erase_if(queued_, [&](const ObjectKey& next) {
    auto job = jobs_.find(next);
    if (job == jobs_.end()) return true;
    if (woken == kMaxRoundsInNamespace || !has_room(next)) return false;
    ++woken;
    job->second.queued = false;
    wake(next);
    return true;
  });
}

}  // namespace kubus::controllers
