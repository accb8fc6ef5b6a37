#include "agents/machine/commands/cluster/other_machines.h"

#include <csignal>

#include "agents/machine/setup/places.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/lib/base/duration.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"

namespace kubus::machine::commands {
namespace {

constexpr auto kListensWithin = std::chrono::seconds(20);
constexpr auto kCheckListeningEvery = std::chrono::milliseconds(20);

std::string random_token_part(bus::Random& random, size_t length) {
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz0123456789";
  std::string out;
  while (out.size() < length) out += kLetters[random.below(kLetters.size())];
  return out;
}

}  // namespace

Status accept_others(Session& session, ClusterConfig* config) {
  const Layout& layout = session.layout();
  if (config->nodes_port == 0) {
    Claims claims;
    if (Status s = accept_machines(kUsualNodesPort, config, &claims); !s) return s;
    if (Status s = write_config(layout, *config); !s) return s;
    if (pid_t pid = lock_owner(layout.lock()); pid != 0) ::kill(pid, SIGHUP);
  }
  auto& clock = session.host().ports().clock;
  bus::Instant deadline = clock.now() + kListensWithin;
  while (!listens(config->address, config->nodes_port)) {
    if (clock.now() >= deadline)
      return Error(Code::kTimeout, "the bus server for other machines doesn't answer; see " +
                                       layout.logs() + "/nats-nodes.log");
    if (!session.run_for(kCheckListeningEvery)) return Error(Code::kTimeout, "interrupted");
  }
  return {};
}

std::vector<std::string> tls_servers(const ClusterConfig& config, const MachineList& plane) {
  if (!plane.machines.empty()) return plane.nodes_urls();
  return {PlaneMachine{.address = config.address, .nodes_port = config.nodes_port}.nodes_url()};
}

Result<token::JoinToken> new_join_token(Session& session, const std::string& ttl) {
  auto life = parse_duration(ttl);
  if (!life || life->count() <= 0)
    return Error(Code::kBadRequest, "--ttl must be a duration such as 24h");
  bus::Ports ports = session.host().ports();
  token::JoinToken out{random_token_part(ports.random, 6), random_token_part(ports.random, 16)};
  out.expires =
      ports.clock.wall_seconds() + std::chrono::duration_cast<std::chrono::seconds>(*life).count();
  return out;
}

}  // namespace kubus::machine::commands
