#include "bus/host/candidate.h"
#include "bus/kit/standby.h"
#include "services/controllers/controllers.h"
#include "services/controllers/nodelifecycle/socket_prober.h"

int main(int argc, char** argv) {
  using namespace kubus;
  bus::HostProgram program("kubus-controllers",
                           "Brings the cluster to the state that its objects describe");
  program.options
      .number("node-grace-seconds", "N", "Time after which the Pods of a silent node are evicted",
              40)
      .range(1, INT32_MAX);
  program.options
      .number("keep-volume-hours", "N", "Time for which the files of deleted claims stay", 24)
      .range(0, 100'000);
  program.options.text("control-plane", "NODES",
                       "Nodes that run the control plane, separated by commas");
  program.options.flag("schedulable", "Leave those nodes open for Pods if there are others");
  program.options.flag("no-problems", "Keep no Problems, to measure what they cost");
  bus::declare_member_option(&program);
  if (auto end = program.parse(argc, argv)) return *end;
  const bus::Credentials& credentials = program.credentials();
  controllers::nodelifecycle::SocketProber prober;
  controllers::Settings settings{
      .node_grace = std::chrono::seconds(program.values().number("node-grace-seconds")),
      .control_plane = program.values().text("control-plane"),
      .schedulable = program.values().flag("schedulable"),
      .prober = &prober,
      .keep_volumes = std::chrono::hours(program.values().number("keep-volume-hours"))};
  controllers::Options options{
      .client = {.cluster = ClusterName(credentials.cluster), .actor = Actor(credentials.actor)},
      .settings = std::move(settings)};
  if (program.values().flag("no-problems")) {
    options.names = controllers::controller_names();
    std::erase(options.names, "problems");
  }
  bus::Host host(program.host_options());
  kit::RenewedStandby<controllers::Controllers, controllers::Options> controllers(
      host.ports(), bus::as_candidate(program, std::move(options)));
  return host.run();
}
