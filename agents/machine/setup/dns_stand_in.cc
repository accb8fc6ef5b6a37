#include "agents/machine/setup/dns_stand_in.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>

#include "agents/machine/setup/components.h"
#include "services/common/host/node/dns_ports.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {

DnsStandIn::DnsStandIn(const Layout& layout) : file_(layout.dns() + agents::kDnsStandInFile) {
  const auto config = read_config(layout);
  const std::vector<ChildState> children = read_children(layout.status());
  const auto agent = std::ranges::find(children, std::string("dns"), &ChildState::name);
  if (!config || agent == children.end() || agent->pid == 0) return;
  std::vector<std::string> argv = dns_of(*config, layout).argv;
  std::erase(argv, "--serve-metrics");
  argv.insert(argv.end(), {"--stand-in-for", std::to_string(agent->pid)});
  auto started = ChildProcess::start(argv, layout.logs() + "/dns-stand-in.log");
  if (started && (*started)->line()) process_ = *std::move(started);
}

DnsStandIn::~DnsStandIn() {
  if (process_) ::unlink(file_.c_str());
}

void DnsStandIn::await_successor() {
  constexpr int kLimitMs = 20'000, kPauseMs = 10;
  for (int waited = 0; waited < kLimitMs && process_ && process_->runs(); waited += kPauseMs)
    ::poll(nullptr, 0, kPauseMs);
}

}  // namespace kubus::machine
