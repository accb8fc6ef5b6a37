#include "agents/proxy/refused/dry_run.h"

#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#include <cstdlib>
#include <memory>

namespace kubus::proxy {

void run_in_scratch_network(bus::Workers& workers, std::function<Status()> job,
                            std::function<void(Status)> done) {
  auto result = std::make_shared<Status>(
      Error(Code::kUnavailable, "can't create a network namespace for a dry run"));
  auto run = [result, job = std::move(job)] {
    int own = ::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (own < 0) return;
    if (::unshare(CLONE_NEWNET) == 0) {
      *result = job();
      // Later jobs of this thread would write their rules where they have no effect.
      if (::setns(own, CLONE_NEWNET) != 0) std::abort();
    }
    ::close(own);
  };
  workers.run("dry runs", std::move(run), [result, done = std::move(done)] { done(*result); });
}

}  // namespace kubus::proxy
