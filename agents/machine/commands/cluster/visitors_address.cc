#include "agents/machine/commands/cluster/visitors_address.h"

#include <fmt/format.h>

#include <utility>

#include "agents/machine/backups/machine_facts.h"
#include "agents/machine/members/api_address.h"
#include "agents/machine/state/settings.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"

namespace kubus::machine::commands {

Status check_new_visitors_address(const ClusterConfig& config) {
  constexpr int kQuestions = 30;  // each waits some milliseconds
  const std::string& address = config.ingress_address;
  if (address.empty()) return {};
  if (Status s = check_api_address(address); !s && config.ingress && !config.node.empty())
    fmt::print(stderr, "Warning: this machine can't hold --ingress-address: {}\n",
               s.error().message);
  const AskForHolder is_held = listen_for_holder(address);
  for (int i = 0; is_held && i < kQuestions; ++i) {
    if (is_held())
      return Error(Code::kBadRequest,
                   "--ingress-address: another machine has " + address + "; choose an unused one");
  }
  return {};
}

// An answer at the visitors' address proves nothing: this cluster's surviving nodes may hold it.
void leave_visitors_to_original(const Layout& layout, ClusterConfig* config) {
  const MachineFacts saved = read_machine_facts(read_or_empty(layout.restored_settings()));
  if (saved.address.empty() || !check_api_address(config->ingress_address)) return;
  auto answers = [&](const std::string& at) { return !at.empty() && listens(at, saved.api_port); };
  if (!answers(saved.api_address) && !answers(saved.address)) return;
  fmt::print(
      "  note       the cluster that saved the backup still answers, and keeps its visitors; once "
      "it has stopped, run `kubus up --restart --ingress-address {}`\n",
      std::exchange(config->ingress_address, ""));
  if (config->follows_store) choose_setting("ingressAddress", config);
}

}  // namespace kubus::machine::commands
