// Runs a round for each Guard when its time has come or a Problem opens, and deletes Guards an hour
// after their end. Loop thread only.
#include "services/common/kinds/guards/guards.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <set>

#include "bus/host/coroutine.h"
#include "bus/kit/requests.h"
#include "schemas/guards/v1/guards_generated.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "services/controllers/controller.h"
#include "services/controllers/guards/round.h"

namespace kubus::controllers::guard {
namespace {

constexpr int64_t kKeepEndedSeconds = 3600;
// At once. Each has a thread, and can wait long for a webhook.
constexpr size_t kMaxRounds = 32, kMaxRoundsInNamespace = 4;
constexpr bus::Duration kFirstRetry = std::chrono::milliseconds(50),
                        kMaxRetry = std::chrono::seconds(5);

// Runs one blocking function. Its requests suspend it until they are answered.
class BlockingRun : public inquiry::Source {
 public:
  using Replies = Result<std::vector<test_requests::Reply>>;

  BlockingRun(Shared& shared, std::optional<kit::Fence> fence,
              std::function<void(BlockingRun&)> body, std::function<void()> done)
      : shared_(shared),
        fence_(std::move(fence)),
        done_(std::move(done)),
        coroutine_([this, body = std::move(body)] { body(*this); }) {}

  // Runs the function up to its next request. `done` may destroy this object.
  void resume() {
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

  Result<kit::Answer> call(wire::RequestT request) override {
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
  Replies send_tests(const test_requests::Order& order) {
    order_ = order;
    if (!coroutine_.suspend()) return Error(Code::kUnavailable, "this process no longer leads");
    return replies_;
  }
  const schema::Registry& kinds() const override { return shared_.ports.kinds; }
  int64_t now_ns() override { return shared_.ports.clock.wall_ns(); }

 private:
  Shared& shared_;
  std::optional<kit::Fence> fence_;
  std::function<void()> done_;
  wire::RequestT request_;
  std::optional<Result<kit::Answer>> answer_;
  std::optional<test_requests::Order> order_;  // is sent in place of a request
  test_requests::Handle sending_;
  Replies replies_ = std::vector<test_requests::Reply>();
  Lifetime lifetime_;
  bus::Coroutine coroutine_;  // last: its destructor runs the rest of the function
};

// Returns when the Guard can be deleted, in Unix seconds; nullopt: it hasn't ended.
std::optional<int64_t> expiry_of(const Object& guard) {
  const auto* status = guard.as<guards::v1::Guard>()->status();
  if (status == nullptr || !guards::has_ended(text_of(status->state()))) return std::nullopt;
  return status->end_time().value_or(0) + kKeepEndedSeconds;
}

}  // namespace

class Guards : public Controller {
 public:
  explicit Guards(Shared& shared)
      : shared_(shared),
        guards_(shared.informers.of("kubus.io", "guards")),
        all_kinds_(shared.informers.all_kinds()),
        figures_(shared, [this](const std::string& ns) { return guarded_since(ns); }) {
    guards_.on_change([this](const kit::Informer::Change& c) {
      const Object& guard = c.now ? c.now : c.before;
      unended_.erase(guard.key());
      if (c.now && !expiry_of(guard))
        unended_[guard.key()] = guard.meta().creation_timestamp().value_or(1);
      if (c.now) return wake(c.now.key(), {});
      jobs_.erase(c.before.key());
      release(c.before.key());
    });
    for (const char* resource : {"problems", "clusterproblems"}) {
      shared.informers.of("kubus.io", resource).on_change([this](const kit::Informer::Change& c) {
        if (c.now && (!c.before || c.before.uid() != c.now.uid() ||
                      c.before.field("spec.reason") != c.now.field("spec.reason")))
          on_problem(c.now.key());
      });
    }
  }

  void set_fence(std::optional<kit::Fence> fence) override {
    jobs_.clear();
    running_.clear();
    queued_.clear();
    leading_since_ = shared_.ports.clock.wall_seconds();
    leads_ = fence.has_value();
    fence_ = std::move(fence);
    for (const auto& [name, guard] : guards_.all()) wake(guard.key(), {});
  }

 private:
  struct Job {
    Findings findings;
    Result<int64_t> next = 0;
    bool again = false;  // something has happened during the run
    bool queued = false;
    bus::Duration retry = kFirstRetry;
    std::unique_ptr<bus::Timer> timer;
    std::unique_ptr<BlockingRun> run;  // last: it uses the others
  };

  // A command can span namespaces. Only the leader knows which.
  int64_t guarded_since(const std::string& ns) const {
    int64_t out = 0;
    for (const auto& [key, created] : unended_) {
      auto job = jobs_.find(key);
      bool watches =
          key.ns == ns || (job != jobs_.end() && job->second.findings.namespaces.contains(ns));
      if (watches && (out == 0 || created < out)) out = created;
    }
    return out;
  }

  std::vector<Object> all_guards() const {
    std::vector<Object> out;
    for (const auto& [name, guard] : guards_.all()) out.push_back(guard);
    return out;
  }

  void on_problem(const ObjectKey& problem) {
    for (auto& [key, job] : jobs_) {
      if (job.run || job.findings.problems.contains(problem)) wake(key, {});
    }
  }

  void wake(const ObjectKey& key, bus::Duration delay) {
    if (!leads_) return;
    Job& job = jobs_[key];
    job.again = job.run != nullptr;
    if (!job.run)
      job.timer = shared_.ports.clock.after(delay, [this, key] { start(ObjectKey(key)); });
  }

  // The wall clock can be set meanwhile, so a long wait has several parts.
  void wake_at(const ObjectKey& key, int64_t seconds, bus::Duration longest) {
    bus::Duration left =
        std::chrono::seconds(seconds) - bus::Duration(shared_.ports.clock.wall_ns());
    wake(key, std::clamp(left, bus::Duration(0), longest));
  }

  // Replaces the timer that calls it, so `key` must not lie in that.
  void start(const ObjectKey& key) {
    Job& job = jobs_.at(key);
    Object guard = guards_.find(key.ns, key.name);
    std::optional<int64_t> expiry = guard ? expiry_of(guard) : std::nullopt;
    if (expiry) job.findings = {};
    if (expiry && guard.terminating()) return;
    if (expiry && shared_.ports.clock.wall_seconds() < *expiry)
      return wake_at(key, *expiry, std::chrono::seconds(kKeepEndedSeconds));
    if (!has_room(key)) {
      if (!std::exchange(job.queued, true)) queued_.push_back(key);
      return;
    }
    running_.insert(key);
    for (const std::string& ns : job.findings.namespaces) figures_.recall(ns);
    std::string expired(expiry ? guard.uid() : "");
    auto body = [this, key, &job, expired](BlockingRun& cluster) {
      const RoundPorts ports{cluster,
                             shared_.ports.log,
                             std::bind_front(&BlockingRun::send_tests, &cluster),
                             [this] { return dependents(); },
                             all_guards(),
                             figures_,
                             leading_since_};
      Status ran = contain([&] {
        job.next =
            expired.empty() ? run_round(ports, key, &job.findings) : remove(cluster, key, expired);
      });
      if (!ran) job.next = ran.error();
    };
    job.run = std::make_unique<BlockingRun>(shared_, fence_, body, [this, key] { finish(key); });
    job.run->resume();
  }

  bool has_room(const ObjectKey& key) const {
    return running_.size() < kMaxRounds && std::ranges::count(running_, key.ns, &ObjectKey::ns) <
                                               std::ptrdiff_t{kMaxRoundsInNamespace};
  }

  // Gives the room of a round to those that wait. They start in order, or wait again.
  void release(const ObjectKey& key) {
    running_.erase(key);
    size_t woken = 0;
    std::erase_if(queued_, [&](const ObjectKey& next) {
      auto job = jobs_.find(next);
      if (job == jobs_.end()) return true;
      if (woken == kMaxRoundsInNamespace || !has_room(next)) return false;
      ++woken;
      job->second.queued = false;
      wake(next, {});
      return true;
    });
  }

  void finish(const ObjectKey& key) {
    Job& job = jobs_.at(key);
    job.run.reset();
    release(key);
    if (!job.next) {
      if (job.retry == kMaxRetry)
        shared_.ports.log.warn(key.str() + ": " + job.next.error().message);
      return wake(key, std::exchange(job.retry, backoff_delay(job.retry, kMaxRetry, 1)));
    }
    job.retry = kFirstRetry;
    if (job.again) return wake(key, {});
    // These rounds also end a Guard whose writer has lost a right.
    if (*job.next != 0) wake_at(key, *job.next, std::chrono::seconds(30));
  }

  static Result<int64_t> remove(inquiry::Source& cluster, const ObjectKey& key,
                                const std::string& uid) {
    auto answer = cluster.call(kit::delete_request(key, std::nullopt, {.uid = uid}));
    if (!answer && answer.error().code != Code::kNotFound) return answer.error();
    return 0;
  }

  Result<std::vector<Object>> dependents() const {
    std::vector<const kit::Informer*> informers(all_kinds_.begin(), all_kinds_.end());
    for (const auto& [number, informer] : shared_.informers.custom())
      informers.push_back(informer.get());
    std::vector<Object> out;
    for (const kit::Informer* informer : informers) {
      const schema::KindInfo& kind = *informer->options().kind;
      if (!informer->synced())
        return Error(Code::kUnavailable, kind.qualified_resource() + " aren't listed yet");
      bool all = kind == guards::kind() || kind.builtin_resource() == "persistentvolumeclaims";
      for (const auto& [name, object] : informer->all()) {
        if (all || object.meta().owner_references() != nullptr) out.push_back(object);
      }
    }
    return out;
  }

  Shared& shared_;
  kit::Informer& guards_;
  std::vector<kit::Informer*> all_kinds_;
  std::map<ObjectKey, int64_t> unended_;  // with their creation times
  RecentFigures figures_;
  bool leads_ = true;
  std::optional<kit::Fence> fence_;
  int64_t leading_since_ = shared_.ports.clock.wall_seconds();
  std::set<ObjectKey> running_;
  std::deque<ObjectKey> queued_;  // for room
  std::map<ObjectKey, Job> jobs_;
};

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Guards>(shared);
}

}  // namespace kubus::controllers::guard
