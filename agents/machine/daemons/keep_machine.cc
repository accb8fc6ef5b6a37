#include <signal.h>
#include <unistd.h>

#include <cstdio>

#include "agents/machine/daemons/daemons.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/join/servers.h"
#include "agents/machine/session/waiting.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/upgrade/order.h"
#include "agents/machine/upgrade/programs.h"
#include "bus/kit/informer.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::machine {
namespace {

constexpr std::chrono::seconds kRetryAfter{1}, kRenewAgainAfter{60}, kCheckEvery{3600};

void note(Session& session, const std::string& text) {
  std::string now = codec::format_time(session.host().ports().clock.wall_seconds());
  std::fprintf(stderr, "%s %s\n", now.c_str(), text.c_str());
}

// Blocks until the control plane has accepted this release; stops the agents if it refuses.
Status announce(Session& session, const std::string& node) {
  auto digest = digest_of_file("/proc/" + std::to_string(::getpid()) + "/exe");
  if (!digest) return digest.error();
  Status s = report_release(session, node, *digest);
  while (!s && s.error().code != Code::kInvalid) {
    if (!session.run_for(kRetryAfter)) return {};
    s = report_release(session, node, *digest);
  }
  if (!s) signal_supervisor(session.layout().lock(), SIGTERM);
  return s;
}

// Returns the time until the next check.
bus::Duration renew(Session& session, const std::string& node) {
  auto renewed = renew_membership(session, node);
  if (!renewed) note(session, "certificate not renewed: " + renewed.error().message);
  if (renewed && *renewed) note(session, "certificate renewed");
  return renewed ? kCheckEvery : kRenewAgainAfter;
}

void start_upgrade(Session& session) {
  const Layout& layout = session.layout();
  if (lock_owner(upgrade_lock(layout)) != 0) return;
  auto started = output_of_program({"/proc/self/exe", "upgrade-machine", "--state", layout.dir});
  if (!started) note(session, "upgrade not started: " + started.error().message);
}

// On the control plane's machines the supervisor renews the certificates.
void serve(Session& session, const ClusterConfig& config) {
  const std::string& node = config.node;
  kit::Informer nodes(
      session.host().ports(), session.client(),
      {.kind = node_key(node).kind, .field_selector = "metadata.name=" + node, .node = node});
  nodes.start();
  auto ordered = [&] {
    Object own = nodes.find("", node);
    return own && own.annotation(kUpgradeOrder).has_value();
  };
  while (!session.interrupted()) {
    Deadline check(session, config.joined() ? std::optional(renew(session, node)) : std::nullopt);
    while (session.run_until([&] { return check.passed() || ordered(); }) && !check.passed()) {
      start_upgrade(session);
      session.run_for(kRetryAfter);
    }
  }
}

}  // namespace

Status keep_machine(const Layout& layout) {
  auto config = read_config(layout);
  if (!config) return config.error();
  auto session = open_as_node(layout, *config);
  if (!session) return session.error();
  std::optional<ServerKeeper> servers;
  if (config->joined()) {
    servers.emplace(**session);
    if (Status s = announce(**session, config->node); !s) return s;
  }
  serve(**session, *config);
  return {};
}

}  // namespace kubus::machine
