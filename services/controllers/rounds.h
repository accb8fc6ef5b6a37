// Runs blocking code for objects, such as that which reads the history: one round at a time for
// each, as a coroutine of the loop. Loop thread only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "bus/host/coroutine.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/test_requests/exchange.h"
#include "services/controllers/controller.h"
#include "services/history/inquiry/source.h"

namespace kubus::controllers {

// Runs one blocking function. Its requests suspend it until they are answered.
class BlockingRun : public inquiry::Source {
 public:
  using Replies = Result<std::vector<test_requests::Reply>>;

  BlockingRun(Shared& shared, std::optional<kit::Fence> fence,
              std::function<void(BlockingRun&)> body, std::function<void()> done);
  // Runs the function up to its next request. `done` may destroy this object.
  void resume();

  Result<kit::Answer> call(wire::RequestT request) override;
  Replies send_tests(const test_requests::Order& order);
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

// Sends requests with the rights of the writer of a Guard, a StandingGuard or a Release.
class DelegatedSource : public inquiry::Source {
 public:
  DelegatedSource(inquiry::Source& cluster, const ObjectKey& delegator);
  Result<kit::Answer> call(wire::RequestT request) override;
  const schema::Registry& kinds() const override { return cluster_.kinds(); }
  int64_t now_ns() override { return cluster_.now_ns(); }

 private:
  inquiry::Source& cluster_;
  std::string source_;
};

// Declare it after all that its rounds use: its destructor runs their rest.
class Rounds {
 public:
  // The pause before the next round; nullopt: there is none until wake(). After an error, the
  // round is repeated with a growing pause.
  using Next = Result<std::optional<bus::Duration>>;
  using Body = std::function<Next(BlockingRun&, const ObjectKey&)>;

  Rounds(Shared& shared, Body body) : shared_(shared), body_(std::move(body)) {}

  // Ends and forgets all rounds.
  void set_fence(std::optional<kit::Fence> fence);
  // Replaces the time of the next round. If one is running, the next follows it at once.
  void wake(const ObjectKey& key, bus::Duration delay = {});
  // Ends the object's round, and runs no further one.
  void forget(const ObjectKey& key);

  bool is_running(const ObjectKey& key) const { return running_.contains(key); }
  int64_t leading_since() const { return leading_since_; }  // in Unix seconds
  // Returns the pause until a time in Unix seconds. The wall clock can be set meanwhile, so a long
  // wait has several parts.
  std::optional<bus::Duration> until(int64_t seconds, bus::Duration longest) const;

 private:
  struct Job {
    Next next = std::optional<bus::Duration>();
    bool again = false;  // something has happened during the run
    bool queued = false;
    bus::Duration retry = std::chrono::milliseconds(50);
    std::unique_ptr<bus::Timer> timer;
    std::unique_ptr<BlockingRun> run;  // last: it uses the others
  };

  void start(const ObjectKey& key);
  void finish(const ObjectKey& key);
  bool has_room(const ObjectKey& key) const;
  void pass_room_on(const ObjectKey& key);

  Shared& shared_;
  Body body_;
  bool leads_ = true;
  std::optional<kit::Fence> fence_;
  int64_t leading_since_ = shared_.ports.clock.wall_seconds();
  std::set<ObjectKey> running_;
  std::deque<ObjectKey> queued_;  // for room
  std::map<ObjectKey, Job> jobs_;
};

}  // namespace kubus::controllers
