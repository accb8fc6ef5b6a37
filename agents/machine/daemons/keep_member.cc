#include <signal.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "agents/machine/daemons/daemons.h"
#include "agents/machine/members/keeper.h"
#include "agents/machine/members/route_watch.h"
#include "agents/machine/state/rotations.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/upgrade/programs.h"
#include "bus/host/host.h"
#include "bus/nats/nats_bus.h"
#include "schemas/lib/options/program.h"

namespace kubus::machine {
namespace {

std::shared_ptr<void> probe_route_port(boost::asio::io_context& loop, const PlaneMachine& machine,
                                       std::function<void(bool)> on_answer) {
  boost::system::error_code invalid;
  auto address = boost::asio::ip::make_address(machine.address, invalid);
  if (invalid) return nullptr;
  auto socket = std::make_shared<boost::asio::ip::tcp::socket>(loop);
  socket->async_connect({address, machine.route_port},
                        [open = std::weak_ptr(socket),
                         on_answer = std::move(on_answer)](const boost::system::error_code& error) {
                          if (open.expired()) return;
                          if (!error || error == boost::asio::error::connection_refused)
                            on_answer(!error);
                        });
  return socket;
}

RouteWatchEdges route_watch_edges(bus::Host& host, const Layout& layout, const std::string& own) {
  auto others = [&layout, own] {
    auto list = read_machine_list(layout);
    std::vector<PlaneMachine> all = list ? list->machines : std::vector<PlaneMachine>();
    std::erase_if(all, [&](const PlaneMachine& machine) { return machine.name == own; });
    return all;
  };
  return {others, std::bind_front(probe_route_port, std::ref(host.loop())),
          [&layout] { signal_supervisor(layout.lock(), kRestartSignal); }};
}

}  // namespace

Status keep_member(const Layout& layout) {
  auto config = read_config(layout);
  if (!config) return config.error();
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  if (!*plane) return Error(Code::kBadRequest, "this control plane isn't replicated");
  auto machines = read_machine_list(layout);
  if (!machines) return machines.error();
  auto digest = running_digest();
  if (!digest) return digest.error();
  auto credentials = bus::read_credentials(layout.credentials("supervisor"));
  if (!credentials) return credentials.error();
  bus::Host host({.component = "member", .credentials = *std::move(credentials)});
  auto connect = [&](const std::string& url) -> std::shared_ptr<bus::Bus> {
    return host.connect({.cluster = config->name,
                         .actor = kPeerUser,
                         .servers = {url},
                         .user = kPeerUser,
                         .password = (*plane)->peer_password,
                         .ca_file = layout.pki("ca.crt")});
  };
  MemberKeeper keeper(host.ports(),
                      {.disk = real_disk(),
                       .lease = lease_api_address,
                       .connect = connect,
                       .on_written = [&] { signal_supervisor(layout.lock(), SIGHUP); },
                       .on_removed = [&] { signal_supervisor(layout.lock(), SIGTERM); },
                       .secrets = [&] { return account_keys_of(layout); },
                       .listen = listen_for_holder},
                      {.layout = layout,
                       .cluster = config->name,
                       .plane = **plane,
                       .machines = *std::move(machines),
                       .status = {own_machine(*config, **plane), version(), *digest,
                                  comparable_settings(*config)}});
  RouteWatch routes(host.ports(), ClusterName(config->name),
                    route_watch_edges(host, layout, (*plane)->member));
  host.run();
  return {};
}

}  // namespace kubus::machine
