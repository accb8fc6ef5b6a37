#include <signal.h>

#include "agents/machine/bus_users/ended_keeper.h"
#include "agents/machine/bus_users/keeper.h"
#include "agents/machine/bus_users/revocation_keeper.h"
#include "agents/machine/daemons/daemons.h"
#include "agents/machine/join/range_keeper.h"
#include "agents/machine/rotation/exchange.h"
#include "agents/machine/settings/keeper.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/supervisor/supervisor.h"
#include "bus/host/host.h"
#include "bus/kit/informer.h"
#include "bus/nats/nats_bus.h"

namespace kubus::machine {
namespace {

// A reload can disturb the routes of a server whose clients are just subscribing.
constexpr bus::Duration kSubscribeFirst = std::chrono::seconds(2);

// The administrator's connection, which is opened at its first use.
class RootConnection {
 public:
  RootConnection(bus::Host& host, const Layout& layout) : host_(host), layout_(layout) {}

  Result<kit::Client*> client() {
    if (client_) return &*client_;
    auto credentials = bus::read_credentials(layout_.credentials("admin"));
    if (!credentials) return credentials.error();
    bus_ = host_.connect(*credentials);
    bus::Ports own = host_.ports();
    return &client_.emplace(
        bus::Ports{*bus_, own.clock, own.random, own.log, own.workers, own.kinds},
        kit::ClientOptions{ClusterName(credentials->cluster), Actor(credentials->actor)});
  }

 private:
  bus::Host& host_;
  const Layout& layout_;
  std::unique_ptr<bus::NatsBus> bus_;
  std::optional<kit::Client> client_;
};

}  // namespace

// The supervisor runs this process; SIGHUP makes it read the users again.
Status keep_users(const Layout& layout) {
  auto credentials = bus::read_credentials(layout.credentials("supervisor"));
  if (!credentials) return credentials.error();
  kit::ClientOptions options{ClusterName(credentials->cluster), Actor(credentials->actor)};
  bus::Host host({.component = "users", .credentials = *std::move(credentials), .workers = 1});
  kit::Client client(host.ports(), std::move(options));
  RotationKeeper rotations(host.ports(), client.options().cluster, layout,
                           [&] { signal_supervisor(layout.lock(), SIGHUP); });
  std::optional<UserKeeper> keeper;
  std::optional<RevocationKeeper> revoked;
  std::optional<EndedKeeper> ended;
  RootConnection root(host, layout);
  std::optional<SettingsKeeper> shared;
  auto reload = [&] { signal_supervisor(layout.lock(), SIGHUP); };
  auto start =
      host.ports().clock.after(is_replicated(layout) ? kSubscribeFirst : bus::Duration(), [&] {
        keeper.emplace(host.ports(), client, real_disk(), layout, reload);
        revoked.emplace(host.ports(), client, real_disk(), layout, reload);
        ended.emplace(host.ports(), client, layout);
        // A trial must not take over the addresses, the provider or the backups of the real
        // cluster.
        if (is_trial(layout)) return;
        shared.emplace(host.ports(), client, layout,
                       SettingsKeeperEdges{[&] { return root.client(); }, reload});
      });
  // The process `machine` does this elsewhere. A control plane on one machine may not run it.
  kit::Informer cluster(host.ports(), client,
                        {.kind = &schema::builtin_kind("", "namespaces"),
                         .field_selector = "metadata.name=kube-system"});
  cluster.on_progress([&] {
    Object now = cluster.find("", "kube-system");
    if (Status s = now ? adopt_added_ranges(layout, now) : Status(); !s)
      host.ports().log.warn("Pod ranges not updated: " + s.error().message);
    if (Status s = now ? adopt_pod_network(layout, now) : Status(); !s)
      host.ports().log.warn("Pod network not switched: " + s.error().message);
  });
  if (!is_replicated(layout)) cluster.start();
  host.run();
  if (keeper) keeper->hand_over();
  return {};
}

}  // namespace kubus::machine
