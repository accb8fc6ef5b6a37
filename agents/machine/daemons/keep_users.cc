#include <signal.h>

#include "agents/machine/bus_users/keeper.h"
#include "agents/machine/daemons/daemons.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/supervisor/supervisor.h"
#include "bus/host/host.h"

namespace kubus::machine {
namespace {

// A reload can disturb the routes of a server whose clients are just subscribing.
constexpr bus::Duration kSubscribeFirst = std::chrono::seconds(2);

}  // namespace

// The supervisor runs this process; SIGHUP makes it read the users again.
Status keep_users(const Layout& layout) {
  auto credentials = bus::read_credentials(layout.credentials("supervisor"));
  if (!credentials) return credentials.error();
  kit::ClientOptions options{ClusterName(credentials->cluster), Actor(credentials->actor)};
  bus::Host host({.component = "users", .credentials = *std::move(credentials), .workers = 1});
  kit::Client client(host.ports(), std::move(options));
  std::optional<UserKeeper> keeper;
  auto start =
      host.ports().clock.after(is_replicated(layout) ? kSubscribeFirst : bus::Duration(), [&] {
        keeper.emplace(host.ports(), client, real_disk(), layout,
                       [&] { signal_supervisor(layout.lock(), SIGHUP); });
      });
  host.run();
  return {};
}

}  // namespace kubus::machine
