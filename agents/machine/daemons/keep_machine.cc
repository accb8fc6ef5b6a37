#include <signal.h>
#include <unistd.h>

#include "agents/machine/daemons/daemons.h"
#include "agents/machine/join/keeper.h"
#include "agents/machine/join/range_keeper.h"
#include "agents/machine/state/control_plane.h"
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
  auto upgrade = [&] {
    return config->joined() || is_replicated(layout) ? start_upgrade(layout) : Status();
  };
  RangeKeeper ranges(host.ports(), client, *config, layout);
  NodeKeeper keeper(host.ports(),
                    {real_disk(), upgrade, stop, [&](const Object& node) { ranges.on_node(node); }},
                    {client, layout, config->node, config->joined(), *digest});
  host.run();
  return outcome;
}

}  // namespace kubus::machine
