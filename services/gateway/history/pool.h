// Runs the blocking functions of the history on threads, on behalf of clients. Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/base/lifetime.h"
#include "services/gateway/http/http.h"
#include "services/history/inquiry/source.h"
#include "services/history/kept/collector.h"

namespace kubus::gateway::history {

// Runs a function on the loop; callable from any thread.
using Post = std::function<void(std::function<void()>)>;

// Threads start with the first job. One user's jobs occupy up to half of them; others wait in
// order.
class Pool {
 public:
  class Job;
  class Source : public inquiry::Source {
   public:
    // See kept::Fetch.
    virtual Result<kept::Texts> fetch(stream::StreamDialer& dialer,
                                      const kept::Tickets& tickets) = 0;
    // Calls `start` on the loop, and waits until it has called back. Its result is destroyed on the
    // loop when the job ends.
    using Start = std::function<std::shared_ptr<void>(std::function<void(Result<std::string>)>)>;
    virtual Result<std::string> await(Start start) = 0;
  };
  // Runs on a thread. Its source sends requests with the client's identity, and returns kTooLarge
  // once the job has read kMaxReadBytes.
  using Work = std::function<Status(Source&)>;
  static constexpr size_t kMaxReadBytes = 256 << 20;

  // `exported_ns`: the time of its sources; 0: the clock's.
  Pool(bus::Ports ports, kit::Client& client, Post post, int threads, int64_t exported_ns = 0);
  // Cancels all jobs and waits for the threads. No `done` is called.
  ~Pool();
  Pool(const Pool&) = delete;

  // Calls `done` once on the loop, when `work` has returned or was skipped. With an `actor`, the
  // requests are relayed for that actor on the bus, and have its rights instead of the client's.
  // Jobs with the same `share` count as one user's; "": the client's name.
  std::shared_ptr<Job> run(std::shared_ptr<const HttpRequest> client, Work work,
                           std::function<void(Status)> done, std::string actor = "",
                           std::string share = "");
  // Fails the job's current and later requests with kTimeout, and skips it if it hasn't started.
  static void cancel(Job& job);

 private:
  class ClientSource;
  void dispatch();
  void start(size_t slot, const std::shared_ptr<Job>& job);

  bus::Ports ports_;
  kit::Client& client_;
  Post post_;
  int64_t exported_ns_;
  std::list<std::shared_ptr<Job>> waiting_;
  std::vector<std::shared_ptr<Job>> running_;  // by thread; null: idle
  Lifetime lifetime_;
  std::unique_ptr<bus::Workers> threads_;
};

// Counts requests in progress, in all and by user.
class Admission {
 public:
  // `what`: the requests' name in errors, as in "event streams".
  Admission(std::string what, size_t max, size_t max_per_user);
  // The request counts until the result is destroyed. kTooManyRequests: a limit is reached.
  Result<std::shared_ptr<void>> admit(const std::string& user);

 private:
  struct Counts {
    size_t all = 0;
    std::map<std::string, size_t> by_user;
  };
  std::string what_;
  size_t max_, max_per_user_;
  std::shared_ptr<Counts> counts_ = std::make_shared<Counts>();
};

}  // namespace kubus::gateway::history
