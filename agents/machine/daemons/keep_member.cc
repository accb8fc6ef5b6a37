#include <signal.h>
#include <unistd.h>

#include "agents/machine/daemons/daemons.h"
#include "agents/machine/members/keeper.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/upgrade/programs.h"
#include "schemas/lib/options/program.h"
#include "services/common/os/files.h"

namespace kubus::machine {

Status keep_member(const Layout& layout) {
  auto config = read_config(layout);
  if (!config) return config.error();
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  if (!*plane) return Error(Code::kBadRequest, "this control plane isn't replicated");
  auto machines = read_machine_list(layout);
  if (!machines) return machines.error();
  auto digest = digest_of_file("/proc/" + std::to_string(::getpid()) + "/exe");
  if (!digest) return digest.error();
  auto secret = read_file(layout.pki("sa.key"));
  if (!secret) return secret.error();
  auto credentials = bus::read_credentials(layout.credentials("supervisor"));
  if (!credentials) return credentials.error();
  bus::Host host({.component = "member", .credentials = *std::move(credentials)});
  MemberKeeper keeper(host, {.layout = layout,
                             .cluster = config->name,
                             .secret = *std::move(secret),
                             .plane = **plane,
                             .machines = *std::move(machines),
                             .status = {own_machine(*config, **plane), version(), *digest,
                                        comparable_settings(*config)},
                             .on_written = [&] { signal_supervisor(layout.lock(), SIGHUP); },
                             .on_removed = [&] { signal_supervisor(layout.lock(), SIGTERM); }});
  host.run();
  return {};
}

}  // namespace kubus::machine
