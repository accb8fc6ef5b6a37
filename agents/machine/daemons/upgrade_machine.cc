#include <unistd.h>

#include <cstdio>

#include "agents/machine/daemons/daemons.h"
#include "agents/machine/join/api.h"
#include "agents/machine/join/https.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/upgrade/order.h"
#include "agents/machine/upgrade/programs.h"
#include "agents/machine/upgrade/restart.h"

namespace kubus::machine {
namespace {

// Any machine of the control plane may have sent the order.
Result<std::vector<std::string>> sources(const Layout& layout, const ClusterConfig& config) {
  auto list = read_machine_list(layout);
  if (!list) return list.error();
  std::vector<std::string> out;
  for (const PlaneMachine& machine : list->machines) out.push_back(machine.address);
  if (out.empty()) out.push_back(config.server.substr(0, config.server.find(':')));
  return out;
}

Status fetch(const Layout& layout, const ClusterConfig& config, const UpgradeOrder& order,
             StagedPrograms* staged) {
  constexpr int kOk = 200;
  // The server has just restarted its components, and copies all programs before it answers.
  constexpr std::chrono::minutes kMaxSilence{1};
  auto hosts = sources(layout, config);
  if (!hosts) return hosts.error();
  std::string failures;
  for (const std::string& host : *hosts) {
    std::string server = ClusterAddress{host, order.port}.str();
    auto answer = request_https({.ca_file = layout.pki("ca.crt"),
                                 .certificate_file = layout.pki("node.crt"),
                                 .key_file = layout.pki("node.key"),
                                 .max_silence = kMaxSilence},
                                server, kProgramsPath + order.digest);
    if (answer && answer->status == kOk) return staged->unpack(answer->body, order.digest);
    failures += (failures.empty() ? "" : "; ") + server + ": " +
                (answer ? "status " + std::to_string(answer->status) : answer.error().message);
  }
  return Error(Code::kUnavailable, "cannot fetch the programs from " + failures);
}

Status upgrade(Session& session, const ClusterConfig& config, std::string_view order_text) {
  auto order = parse_upgrade_order(order_text);
  if (!order) return order.error();
  std::string installation = own_installation();
  bool service = runs_as_service(session.layout());
  StagedPrograms staged(installation);
  if (Status s = fetch(session.layout(), config, *order, &staged); !s) return s;
  if (Status s = staged.exchange(); !s) return s;
  Status started = restart_components(session, installation, service);
  if (started) return {};
  Status reverted = staged.exchange();
  if (reverted) reverted = restart_components(session, installation, service);
  return Error(Code::kUnavailable,
               started.error().message + (reverted ? "\n  It runs its previous programs again"
                                                   : "\n  Its previous programs failed too: " +
                                                         reverted.error().message));
}

}  // namespace

// Continues in the background, to outlive the supervisor that it restarts.
Status upgrade_machine(const Layout& layout) {
  auto config = read_config(layout);
  if (!config) return config.error();
  if (::daemon(0, 0) != 0) return Error(Code::kInternal, "cannot start a process for the upgrade");
  print_to(layout.logs() + "/upgrade.log");
  if (!take_lock(upgrade_lock(layout))) return {};
  auto session = open_as_node(layout, *config);
  if (!session) return session.error();
  auto node = (*session)->get(node_key(config->node));
  if (!node) return node.error();
  auto order = node->annotation(kUpgradeOrder);
  if (!order) return {};
  Status done = upgrade(**session, *config, *order);
  std::string error = done ? "" : done.error().message;
  std::printf("%s: %s\n", std::string(*order).c_str(), done ? "upgraded" : error.c_str());
  return annotate_upgrade(**session, config->node, "", error);
}

}  // namespace kubus::machine
