#include "services/gateway/history/pool.h"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <tuple>
#include <utility>

#include "bus/host/thread_workers.h"
#include "bus/questions.h"
#include "schemas/bus/envelope_generated.h"
#include "services/gateway/api/requests.h"

namespace kubus::gateway::history {
namespace {

void relay_for(const std::string& actor, wire::RequestT* request) {
  request->on_behalf_of = std::make_unique<wire::IdentityT>();
  wire::ExtraT& extra =
      *request->on_behalf_of->extra.emplace_back(std::make_unique<wire::ExtraT>());
  extra.key = bus::kRelayedActorExtra;
  extra.values = {actor};
  request->impersonate.reset();
  request->dry_run |= actor.starts_with(bus::kExplainerPrefix);
}

}  // namespace

class Pool::Job {
 public:
  bool cancelled() {
    std::lock_guard lock(mutex_);
    return cancelled_;
  }
  void cancel() {
    std::lock_guard lock(mutex_);
    cancelled_ = true;
    changed_.notify_all();
  }
  template <class T>
  void deliver(Result<T> answer) {
    std::lock_guard lock(mutex_);
    std::get<Slot<T>>(answers_).emplace(std::move(answer));
    changed_.notify_all();
  }
  template <class T>
  Result<T> await() {
    std::unique_lock lock(mutex_);
    auto& answer = std::get<Slot<T>>(answers_);
    changed_.wait(lock, [&] { return cancelled_ || answer; });
    if (cancelled_ || !answer) return cancellation();
    Result<T> out = std::move(*answer);
    answer.reset();
    return out;
  }
  static Error cancellation() { return {Code::kTimeout, "the request was cancelled"}; }

  std::shared_ptr<const HttpRequest> client;
  std::string actor, share;
  Work work;
  Status result;
  std::function<void(Status)> done;  // called and destroyed on the loop: it may own an Exchange
  std::unique_ptr<kept::Collector> collector;  // loop thread only
  std::shared_ptr<void> awaited;               // loop thread only

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool cancelled_ = false;
  template <class T>
  using Slot = std::optional<Result<T>>;
  std::tuple<Slot<kit::Answer>, Slot<kept::Texts>, Slot<std::string>> answers_;
};

class Pool::ClientSource : public Pool::Source {
 public:
  ClientSource(Pool& pool, std::shared_ptr<Job> job, int64_t now_ns)
      : pool_(pool), job_(std::move(job)), now_ns_(now_ns) {}

  Result<kit::Answer> call(wire::RequestT request) override {
    if (read_bytes_ > kMaxReadBytes) {
      return Error(Code::kTooLarge,
                   "the answer needs too much of the history; choose a namespace, a kind or a "
                   "shorter range");
    }
    job_->actor.empty() ? set_identity(*job_->client, &request) : relay_for(job_->actor, &request);
    // A job that isn't cancelled proves that the pool and its client still exist.
    pool_.post_([&client = pool_.client_, job = job_,
                 request = std::make_shared<wire::RequestT>(std::move(request))] {
      if (job->cancelled()) return;
      client.call(std::move(*request),
                  [job](Result<kit::Answer> answer) { job->deliver(std::move(answer)); });
    });
    auto answer = job_->await<kit::Answer>();
    if (!answer) return answer;
    read_bytes_ += answer->payload().size();
    const auto* outcomes = answer->reply().outcomes();
    for (size_t i = 0; outcomes != nullptr && i < outcomes->size(); ++i) {
      if (Status s = kit::status_of(answer->outcome(i)); !s) return s.error();
    }
    return answer;
  }
  Result<kept::Texts> fetch(stream::StreamDialer& dialer, const kept::Tickets& tickets) override {
    pool_.post_([&clock = pool_.ports_.clock, &dialer, job = job_, tickets] {
      if (job->cancelled()) return;
      job->collector = std::make_unique<kept::Collector>(
          clock, dialer, tickets,
          [&owner = *job](kept::Texts texts) { owner.deliver<kept::Texts>(std::move(texts)); });
    });
    return job_->await<kept::Texts>();
  }
  Result<std::string> await(Start start) override {
    pool_.post_([job = job_, start = std::move(start)] {
      if (job->cancelled()) return;
      job->awaited = start([&owner = *job](Result<std::string> r) { owner.deliver(std::move(r)); });
    });
    return job_->await<std::string>();
  }
  const schema::Registry& kinds() const override { return pool_.ports_.kinds; }
  int64_t now_ns() override { return now_ns_; }

 private:
  Pool& pool_;
  std::shared_ptr<Job> job_;
  int64_t now_ns_;
  size_t read_bytes_ = 0;
};

Pool::Pool(bus::Ports ports, kit::Client& client, Post post, int threads, int64_t exported_ns)
    : ports_(ports),
      client_(client),
      post_(std::move(post)),
      exported_ns_(exported_ns),
      running_(static_cast<size_t>(threads)) {}

Pool::~Pool() {
  for (const auto& job : running_) {
    if (job) job->cancel();
  }
  threads_.reset();
  for (const auto& job : running_) {
    if (!job) continue;
    job->done = nullptr;
    job->collector.reset();
    job->awaited.reset();
  }
  for (const auto& job : waiting_) job->done = nullptr;
}

std::shared_ptr<Pool::Job> Pool::run(std::shared_ptr<const HttpRequest> client, Work work,
                                     std::function<void(Status)> done, std::string actor,
                                     std::string share) {
  auto job = std::make_shared<Job>();
  if (share.empty()) share = client->peer.user;
  job->share = std::move(share);
  job->actor = std::move(actor);
  job->client = std::move(client);
  job->work = std::move(work);
  job->done = std::move(done);
  waiting_.push_back(job);
  dispatch();
  return job;
}

void Pool::cancel(Job& job) {
  job.cancel();
}

void Pool::dispatch() {
  auto has_share = [&](const std::shared_ptr<Job>& job) {
    auto own = std::count_if(running_.begin(), running_.end(), [&](const auto& other) {
      return other && other->share == job->share;
    });
    return 2 * static_cast<size_t>(own) < running_.size();
  };
  for (size_t slot = 0; slot < running_.size(); ++slot) {
    if (running_[slot]) continue;
    auto next = std::find_if(waiting_.begin(), waiting_.end(), has_share);
    if (next == waiting_.end()) return;
    start(slot, *next);
    waiting_.erase(next);
  }
}

void Pool::start(size_t slot, const std::shared_ptr<Job>& job) {
  if (!threads_)
    threads_ = std::make_unique<bus::ThreadWorkers>(static_cast<int>(running_.size()), post_);
  running_[slot] = job;
  auto work = [this, job, now_ns = exported_ns_ != 0 ? exported_ns_ : ports_.clock.wall_ns()] {
    ClientSource source(*this, job, now_ns);
    try {
      job->result = job->cancelled() ? Job::cancellation() : job->work(source);
    } catch (const std::exception& e) {  // Boost.JSON throws; other clients must not suffer
      job->result = Error(Code::kInternal, e.what());
    }
  };
  threads_->run(std::to_string(slot), work, lifetime_.bind([this, slot] {
    std::shared_ptr<Job> ended = std::move(running_[slot]);
    ended->work = nullptr;
    ended->collector.reset();
    ended->awaited.reset();
    std::exchange(ended->done, nullptr)(ended->result);
    dispatch();
  }));
}

Admission::Admission(std::string what, size_t max, size_t max_per_user)
    : what_(std::move(what)), max_(max), max_per_user_(max_per_user) {}

Result<std::shared_ptr<void>> Admission::admit(const std::string& user) {
  auto own = counts_->by_user.find(user);
  bool too_many = own != counts_->by_user.end() && own->second >= max_per_user_;
  if (too_many || counts_->all >= max_) {
    Error busy(Code::kTooManyRequests,
               fmt::format("{} {} {} in progress, which is the limit; retry later",
                           too_many ? "you have" : "the gateway has",
                           too_many ? max_per_user_ : max_, what_));
    busy.retry_after_seconds = 1;
    return busy;
  }
  ++counts_->all;
  ++counts_->by_user[user];
  return std::shared_ptr<void>(nullptr, [counts = counts_, user](void*) {
    --counts->all;
    if (--counts->by_user[user] == 0) counts->by_user.erase(user);
  });
}

}  // namespace kubus::gateway::history
