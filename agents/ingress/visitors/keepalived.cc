#include "agents/ingress/visitors/keepalived.h"

#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/interface/addresses.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/interface/neighbours.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::ingress::visitors {
namespace {

constexpr int kProcessPollMs = 10, kProcessPolls = 500;

// A machine that returns doesn't take the address back, because each move ends connections. The
// repeated announcements correct the neighbours after a partition with two holders.
constexpr const char* kKeepalivedConfig = R"(# {shared}
global_defs {{
  vrrp_version 3
  vrrp_mcast_group4 224.0.0.{group}
  vrrp_garp_master_refresh 10
  script_user root
}}
vrrp_script haproxy {{
  script "/bin/sh -c 'kill -0 {haproxy}'"
  interval 1
  timeout 10
}}
vrrp_instance visitors {{
  state BACKUP
  nopreempt
  interface {interface}
  virtual_router_id {id}
  priority {priority}
  advert_int 1
  virtual_ipaddress {{
    {shared}/32
  }}
  track_script {{
    haproxy
  }}
}}
)";

struct KeepalivedFiles {
  explicit KeepalivedFiles(const Folder& folder)
      : config(folder.path() + "/keepalived.conf"),
        pid(folder.path() + "/keepalived.pid"),
        vrrp_pid(folder.path() + "/vrrp.pid") {}
  std::string config, pid, vrrp_pid;

  // After a boot the number can belong to another program. 0: it doesn't run.
  int process_in(const std::string& file) const {
    int process = leading_integer<int>(read_or_empty(file));
    std::string command = read_or_empty(fmt::format("/proc/{}/cmdline", process));
    return command.find(config) == command.npos ? 0 : process;
  }
};

Result<Candidacy> candidacy_for(const ip::Address& shared, int haproxy) {
  std::vector<agents::InterfaceAddress> addresses = agents::interface_addresses();
  // keepalived would remove it from the interface.
  if (std::ranges::any_of(addresses,
                          [&](const auto& a) { return a.address == shared && !a.alone(); }))
    return Error(Code::kBadRequest, "it belongs to this machine; choose an unused one");
  for (const agents::AttachedNetwork& network : agents::attached_networks()) {
    auto own = std::ranges::find(addresses, network.range, &agents::InterfaceAddress::network);
    if (network.range.contains(shared) && own != addresses.end())
      return Candidacy{shared, own->address, network.interface, haproxy};
  }
  return Error(Code::kBadRequest, "it is in no Ethernet network of this machine");
}

}  // namespace

// Clusters and routers in one network must not hear each other. So the address determines the id
// and the multicast group, which is one of the unassigned ones that switches never filter. Backups
// with different priorities don't take over at the same moment.
std::string keepalived_config(const Candidacy& c) {
  constexpr int kFirstGroup = 151, kGroups = 100, kLowestPriority = 150, kPriorities = 100;
  const std::vector<uint8_t> shared = ip::bytes_of(c.shared), own = ip::bytes_of(c.own);
  return fmt::format(kKeepalivedConfig, fmt::arg("shared", ip::text_of(c.shared)),
                     fmt::arg("group", kFirstGroup + shared[2] % kGroups),
                     fmt::arg("id", shared[3] == 0 ? UINT8_MAX : shared[3]),
                     fmt::arg("priority", kLowestPriority + own[3] % kPriorities),
                     fmt::arg("interface", c.interface), fmt::arg("haproxy", c.haproxy));
}

Status run_keepalived(const Folder& folder, const ip::Address& shared, int haproxy) {
  const KeepalivedFiles files(folder);
  auto candidacy = candidacy_for(shared, haproxy);
  const std::string config = candidacy ? keepalived_config(*candidacy) : "";
  if (files.process_in(files.pid) != 0 && read_or_empty(files.config) == config) return {};
  stop_keepalived(folder);
  if (!candidacy) return candidacy.error();
  const std::string program = find_program("keepalived");
  if (program.empty()) return Error(Code::kUnavailable, "keepalived isn't installed");
  if (Status s = write_in_place(files.config, config); !s) return s;
  auto started = output_of_program({program, "--vrrp", "--use-file", files.config, "--pid",
                                    files.pid, "--vrrp_pid", files.vrrp_pid});
  if (!started) return started.error();
  for (int i = 0; i < kProcessPolls; ++i) {
    if (files.process_in(files.pid) != 0) return {};
    ::poll(nullptr, 0, kProcessPollMs);
  }
  return Error(Code::kUnavailable, "keepalived doesn't start; the system's log has the reason");
}

void stop_keepalived(const Folder& folder) {
  const KeepalivedFiles files(folder);
  if (!exists(files.config)) return;
  for (const std::string& file : {files.pid, files.vrrp_pid}) {
    if (int process = files.process_in(file)) ::kill(process, SIGTERM);
    for (int i = 0; i < kProcessPolls && files.process_in(file) != 0; ++i)
      ::poll(nullptr, 0, kProcessPollMs);
    if (int process = files.process_in(file)) ::kill(process, SIGKILL);
    ::unlink(file.c_str());
  }
  // One that was killed leaves the address behind. The first line names it.
  const std::string config = read_or_empty(files.config);
  std::string_view rest = config;
  if (auto shared = ip::parse_address(trimmed(take_until(&rest, '\n'), "# "))) {
    if (std::string interface = holding_interface(*shared); !interface.empty())
      (void)agents::lease_address(interface, *shared, 0);
  }
  ::unlink(files.config.c_str());
}

std::string holding_interface(const ip::Address& shared) {
  for (const agents::InterfaceAddress& own : agents::interface_addresses()) {
    if (own.address == shared && own.alone()) return own.interface;
  }
  return "";
}

}  // namespace kubus::ingress::visitors
