#include "agents/proxy/refused/scratch.h"

#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#include <cstdlib>

namespace kubus::proxy {

Status in_scratch_network(const std::function<Status()>& job) {
  Status out = Error(Code::kUnavailable, "can't create a network namespace for a dry run");
  int own = ::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
  if (own < 0) return out;
  if (::unshare(CLONE_NEWNET) == 0) {
    out = job();
    // Later jobs of this thread would write their rules where they have no effect.
    if (::setns(own, CLONE_NEWNET) != 0) std::abort();
  }
  ::close(own);
  return out;
}

}  // namespace kubus::proxy
