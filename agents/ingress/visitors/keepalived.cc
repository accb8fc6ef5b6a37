#include "agents/ingress/visitors/keepalived.h"

#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>

#include "agents/ingress/haproxy/waiting.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/interface/addresses.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/interface/neighbours.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::ingress::visitors {
namespace {

constexpr std::chrono::seconds kKeepalivedWait{5};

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
  std::string folder;
  std::string config = folder + "/keepalived.conf";
  std::string pid = folder + "/keepalived.pid", vrrp_pid = folder + "/vrrp.pid";

  // After a boot the number can belong to another program. 0: it doesn't run.
  int process_in(const std::string& file) const {
    int process = leading_integer<int>(read_or_empty(file));
    std::string command = read_or_empty(fmt::format("/proc/{}/cmdline", process));
    return command.find(config) == command.npos ? 0 : process;
  }
};

// Clusters and routers in one network must not hear each other. So the address determines the id
// and the multicast group, which is one of the unassigned ones that switches never filter. Backups
// with different priorities don't take over at the same moment.
Result<std::string> keepalived_config(const ip::Address& shared, int haproxy) {
  constexpr int kFirstGroup = 151, kGroups = 100, kLowestPriority = 150, kPriorities = 100;
  const std::vector<agents::InterfaceAddress> addresses = agents::interface_addresses();
  // keepalived would remove it from the interface.
  if (std::ranges::any_of(addresses,
                          [&](const auto& a) { return a.address == shared && !a.alone(); }))
    return Error(Code::kBadRequest, "it belongs to this machine; choose an unused one");
  const std::vector<uint8_t> bytes = ip::bytes_of(shared);
  for (const agents::AttachedNetwork& network : agents::attached_networks()) {
    auto own = std::ranges::find(addresses, network.range, &agents::InterfaceAddress::network);
    if (!network.range.contains(shared) || own == addresses.end()) continue;
    const int priority = kLowestPriority + ip::bytes_of(own->address)[3] % kPriorities;
    return fmt::format(kKeepalivedConfig, fmt::arg("shared", ip::text_of(shared)),
                       fmt::arg("group", kFirstGroup + bytes[2] % kGroups),
                       fmt::arg("id", bytes[3] == 0 ? UINT8_MAX : bytes[3]),
                       fmt::arg("priority", priority), fmt::arg("interface", network.interface),
                       fmt::arg("haproxy", haproxy));
  }
  return Error(Code::kBadRequest, "it is in no Ethernet network of this machine");
}

}  // namespace

Status run_keepalived(const std::string& directory, const ip::Address& shared, int haproxy) {
  const KeepalivedFiles files{directory + "/visitors"};
  auto is_running = [&] { return files.process_in(files.pid) != 0; };
  auto config = keepalived_config(shared, haproxy);
  if (config && is_running() && read_or_empty(files.config) == *config) return {};
  stop_keepalived(directory);
  if (!config) return config.error();
  const std::string program = find_program("keepalived");
  if (program.empty()) return Error(Code::kUnavailable, "keepalived isn't installed");
  if (Status s = make_directories(files.folder); !s) return s;
  if (Status s = write_in_place(files.config, *config); !s) return s;
  auto started = output_of_program({program, "--vrrp", "--use-file", files.config, "--pid",
                                    files.pid, "--vrrp_pid", files.vrrp_pid});
  if (!started) return started.error();
  if (wait_until(kKeepalivedWait, is_running)) return {};
  return Error(Code::kUnavailable, "keepalived doesn't start; the system's log has the reason");
}

void stop_keepalived(const std::string& directory) {
  const KeepalivedFiles files{directory + "/visitors"};
  if (!exists(files.config)) return;
  for (const std::string& file : {files.pid, files.vrrp_pid}) {
    if (int process = files.process_in(file)) {
      ::kill(process, SIGTERM);
      if (!wait_until(kKeepalivedWait, [&] { return files.process_in(file) == 0; }))
        ::kill(process, SIGKILL);
    }
    ::unlink(file.c_str());
  }
  // One that was killed leaves the address behind. The first line names it.
  const std::string config = read_or_empty(files.config);
  for (const agents::InterfaceAddress& own : agents::interface_addresses()) {
    if (own.alone() && config.starts_with("# " + ip::text_of(own.address) + "\n"))
      (void)agents::lease_address(own.interface, own.address, 0);
  }
  ::unlink(files.config.c_str());
}

}  // namespace kubus::ingress::visitors
