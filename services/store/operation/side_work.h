// Work that is too costly for a turn, such as compiling a definition or evaluating its rules. The
// request that needs it is rolled back, the work runs on a worker, and the request runs again and
// finds the result. Loop thread only.
//
//   if (const Verdict* known = s.env.side->find<Verdict>(key)) return known->status;
//   return s.env.side->defer(rule_name, key, [inputs] { return std::make_shared<Verdict>(…); });
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/result.h"
#include "services/store/intake/incoming.h"
#include "services/store/operation/step.h"

namespace kubus::store {

// The results of one request's jobs.
struct SideResults {
  std::map<std::string, std::shared_ptr<const void>, std::less<>> by_key;
  int rounds = 0;
  size_t open = 0;  // jobs
  Status status;    // an error: a job has broken an invariant
};

class SideWork {
 public:
  // Runs on a worker, so it owns its inputs: values in the operation's memory must be copied.
  using Job = std::function<std::shared_ptr<const void>()>;
  using Done = std::function<void(const Incoming&)>;

  // How many threads it can occupy.
  static constexpr int kThreads = 3;

  // `done` gets a request whose jobs have all run.
  SideWork(bus::Ports ports, Done done) : ports_(ports), done_(std::move(done)) {}
  SideWork(const SideWork&) = delete;

  // ---- for the stages of a write ----

  // Returns how much one evaluation may use within the turn, in units of CEL's cost. It is 0 once
  // the request has used its time.
  uint64_t work_in_turn() const;
  // Whether the request has any results. Without them, building a key can be skipped.
  bool has_results() const { return results_ != nullptr; }
  // Returns the result of the request's job with that key; nullptr if there is none. The key must
  // cover all inputs, including the revisions of stored ones, and leave out what differs between
  // runs: uids, times and generated names of new objects.
  template <class T>
  const T* find(std::string_view key) const {
    return static_cast<const T*>(find_any(key));
  }
  // Adds a job, for which the operation must wait. Jobs of one `source`, such
  // as a definition or a policy, run one after another; sources take turns.
  Wait defer(std::string source, std::string key, Job job);
  // Runs a job for a request that waits by other means, as one in admission does. `done` gets
  // kTooManyRequests if the job didn't run: too many wait, or it waited for a minute.
  void run(std::string source, std::function<void()> job, std::function<void(Status)> done);

  // ---- for the executor ----

  // Call before each run of a request.
  void begin(const Incoming& incoming);
  // Starts the jobs that this run has added. kTooManyRequests: too many wait; kConflict: their
  // inputs kept changing.
  Status start(Incoming* incoming);

 private:
  struct Task {
    std::string source, key;
    Job job;
    std::shared_ptr<const Incoming> request = nullptr;
    // In place of `request`.
    std::function<void(Status)> done = nullptr;
    bus::Instant expires = {};
  };

  const void* find_any(std::string_view key) const;
  Status check_room(const std::string& source) const;
  void enqueue(Task task);
  bool is_late(const Task& task) const;
  void schedule();
  void finish(const Task& task, std::shared_ptr<const void> result, Status ran);

  bus::Ports ports_;
  Done done_;
  std::shared_ptr<SideResults> results_;  // of the running request
  bus::Instant began_;
  std::vector<Task> added_;
  std::map<std::string, std::deque<Task>> queues_;  // by source, while it has jobs
  std::deque<std::string> ready_;                   // sources without a running job
  bool busy_[kThreads] = {};
  Lifetime lifetime_;
};

}  // namespace kubus::store
