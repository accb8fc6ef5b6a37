#include "bus/host/candidate.h"
#include "services/scheduler/scheduler.h"

int main(int argc, char** argv) {
  using namespace kubus;
  bus::HostProgram program("kubus-scheduler", "Assigns Pods to nodes");
  bus::declare_member_option(&program);
  if (auto end = program.parse(argc, argv)) return *end;
  const bus::Credentials& credentials = program.credentials();
  scheduler::SchedulerOptions options{
      .client = {.cluster = ClusterName(credentials.cluster), .actor = Actor(credentials.actor)}};
  bus::Host host(program.host_options());
  scheduler::Scheduler scheduler(host.ports(), bus::as_candidate(program, std::move(options)));
  return host.run();
}
