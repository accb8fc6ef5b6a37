// Starts a process of services/rehearsal/program for each plan, and enforces its limits. The two
// speak over the bus. Loop thread only.
#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "services/gateway/http/http.h"
#include "services/history/plan/question.h"

namespace kubus::gateway::history {

struct RehearsalOptions {
  // The program and its arguments, to which "--run NAME" is added. A bare name is searched for.
  std::vector<std::string> command;
  bool on_replay = false;  // its store can't run dry runs
  int64_t time_ns = 0;     // of an export; 0: the clock's
  std::chrono::seconds max_time{30};
  uint64_t max_bytes = 0;  // of resident memory; 0: a quarter of memory_limit(), up to 4 GiB
};

// The messages of one question.
struct RehearsalRequest {
  std::string asker;
  std::vector<Buffer> messages;
};

class Rehearsals {
 public:
  // Gets the JSON of the answer. kTimeout, kTooLarge: a limit was reached; kUnavailable: the
  // process couldn't be started, or has ended.
  using Done = std::function<void(Result<std::string>)>;

  Rehearsals(bus::Ports ports, const bus::Subjects& subjects, RehearsalOptions options);
  ~Rehearsals();
  Rehearsals(const Rehearsals&) = delete;

  // Callable from any thread. `actor`: see Pool::run().
  RehearsalRequest request_for(const plan::Question& question, const HttpRequest& client,
                               const std::string& actor) const;
  bool on_replay() const { return options_.on_replay; }

  // Calls `done` at most once, possibly before it returns. Destroying the result kills the process;
  // that must precede the end of this object, and must not happen within `done`.
  std::shared_ptr<void> start(RehearsalRequest request, Done done);

 private:
  class Run;
  void reap();

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  RehearsalOptions options_;
  std::vector<pid_t> killed_;  // a large process takes a while to end
  std::unique_ptr<bus::Timer> reaping_;
};

}  // namespace kubus::gateway::history
