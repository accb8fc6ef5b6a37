#include <signal.h>
#include <unistd.h>

#include "agents/machine/daemons/daemons.h"
#include "agents/machine/join/holder.h"
#include "agents/machine/join/keeper.h"
#include "agents/machine/join/range_keeper.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/supervisor/log_file.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/upgrade/order.h"
#include "agents/machine/upgrade/programs.h"
#include "bus/host/host.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine {
namespace {

Status start_upgrade(const Layout& layout) {
  if (lock_owner(upgrade_lock(layout)) != 0) return {};
  // Only its launcher can start a program of a bundle.
  std::string program = own_bundle().empty() ? "/proc/self/exe" : find_program("kubus-components");
  auto started = output_of_program({program, "upgrade-machine", "--state", layout.dir});
  return started ? Status() : Status(started.error());
}

// Continues in a process that outlives the supervisor. A graceful stop would act as the node: it
// would announce a shutdown, and report the end of the other machine's Pods.
Error stop_machine(const Layout& layout) {
  if (::daemon(0, 0) != 0) return Error(Code::kInternal, "cannot start a process to stop the Pods");
  print_to(layout.logs() + "/machine.log");
  return exec_program({find_program("kubus"), "down", "--force", "--state", layout.dir});
}

}  // namespace

Status keep_machine(const Layout& layout) {
  auto config = read_config(layout);
  if (!config) return config.error();
  Result<std::string> digest = std::string();
  if (config->joined()) digest = running_digest();
  if (!digest) return digest.error();
  auto credentials = bus::read_credentials(layout.credentials("kubelet:" + config->node));
  if (!credentials) return credentials.error();
  kit::ClientOptions client{ClusterName(credentials->cluster), Actor(credentials->actor)};
  bus::Host host({.component = "machine", .credentials = *std::move(credentials), .workers = 1});
  Status outcome;
  auto stop = [&](const Error& refusal) {
    outcome = refusal;
    signal_supervisor(layout.lock(), SIGTERM);
    host.stop();
  };
  // A control plane on one machine runs this only to report its networks for guests.
  auto has_others = [&] { return config->joined() || is_replicated(layout); };
  auto upgrade = [&] { return has_others() ? start_upgrade(layout) : Status(); };
  RangeKeeper ranges(host.ports(), client, *config, layout);
  kit::Client holder_client(host.ports(), client);
  std::optional<NodeHolder> holder;
  auto on_node = [&](const Object& node) {
    ranges.on_node(node);
    if (holder) holder->on_node(node);
  };
  NodeKeeper keeper(host.ports(), {real_disk(), upgrade, stop, on_node},
                    {client, layout, config->node, config->joined(), *digest});
  auto on_held = [&] {
    if (config->joined()) keeper.restore_address(config->address);
  };
  bool is_refused = false;
  auto on_refused = [&](const std::string& holder_address) {
    is_refused = true;
    Status refusal = record_refusal(layout, holder_address);
    if (refusal) refusal = check_not_refused(layout, *config);
    if (!refusal) host.ports().log.error(refusal.error().message);
    signal_supervisor(layout.lock(), SIGTERM);
    host.stop();
  };
  if (has_others()) {
    holder.emplace(
        host.ports(), holder_client, own_machine_id(*config),
        NodeHolder::Handlers{on_held, on_refused, std::bind_front(kubelet_answers, layout)});
  }
  host.run();
  return is_refused ? stop_machine(layout) : outcome;
}

}  // namespace kubus::machine
