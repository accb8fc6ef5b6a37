#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>

#include "bus/host/program.h"
#include "services/common/host/os/files.h"
#include "services/rehearsal/program/run.h"

int main(int argc, char** argv) {
  using namespace kubus;
  // Before any thread starts. If the machine runs out of memory, the kernel kills this one first.
  constexpr int kNiceness = 10;
  ::setpriority(PRIO_PROCESS, 0, kNiceness);
  (void)write_in_place("/proc/self/oom_score_adj", "1000");
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  bus::HostProgram program("kubus-rehearsal", "Rehearses one plan for the gateway that starts it");
  program.options.text("run", "NAME", "Name of this process in its subjects").require();
  if (auto end = program.parse(argc, argv)) return *end;
  bus::HostOptions options = program.host_options();
  options.workers = 1;
  bus::Host host(std::move(options));
  Status served =
      rehearsal::serve_one_plan(host, program.credentials(), program.values().text("run"));
  return served ? 0 : program.fail(served.error());
}
