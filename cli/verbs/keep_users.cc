#include <signal.h>

#include "bus/host/host.h"
#include "cli/cluster/control_plane.h"
#include "cli/supervisor/supervisor.h"
#include "cli/users/keeper.h"
#include "cli/verb.h"

namespace kubus::cli::verb_keep_users {
namespace {

// A reload can disturb the routes of a server whose clients are just subscribing.
constexpr bus::Duration kSubscribeFirst = std::chrono::seconds(2);

// The supervisor runs this process; SIGHUP makes it read the users again.
Status run(const Invocation& call) {
  Layout layout = layout_of(call.options.text("state"));
  auto credentials = bus::read_credentials(layout.credentials("supervisor"));
  if (!credentials) return credentials.error();
  kit::ClientOptions options{ClusterName(credentials->cluster), Actor(credentials->actor)};
  bus::Host host({.component = "users", .credentials = *std::move(credentials), .workers = 1});
  kit::Client client(host.ports(), std::move(options));
  std::optional<UserKeeper> keeper;
  auto start =
      host.ports().clock.after(is_replicated(layout) ? kSubscribeFirst : bus::Duration(), [&] {
        keeper.emplace(host.ports(), client, layout,
                       [&] { signal_supervisor(layout.lock(), SIGHUP); });
      });
  call.exit_code = host.run();
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "keep-users",
    .group = VerbGroup::kHidden,
    .summary = "Configure the external users of the bus server (a component of the cluster)",
    .usage = {"keep-users --state DIR"},
    .run = run,
};

}  // namespace kubus::cli::verb_keep_users
