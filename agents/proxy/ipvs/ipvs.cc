#include "agents/proxy/ipvs/ipvs.h"

#include <linux/ip_vs.h>
#include <netlink/genl/ctrl.h>
#include <netlink/genl/genl.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>

#include <fstream>
#include <iterator>
#include <sstream>
#include <vector>

#include "agents/proxy/host.h"
#include "agents/proxy/ipvs/draining.h"
#include "agents/proxy/ipvs/messages.h"
#include "agents/proxy/ipvs/servers.h"
#include "agents/proxy/nft/nftables.h"
#include "agents/proxy/refused/dry_run.h"
#include "services/common/host/os/programs.h"

namespace kubus::proxy {
namespace {

constexpr const char* kIpvsLane = "ipvs";
constexpr bus::Duration kSweepInterval = std::chrono::seconds(10);

KernelServers kernel_servers() {
  std::ifstream in("/proc/thread-self/net/ip_vs");
  return parse_kernel_servers(std::string(std::istreambuf_iterator<char>(in), {}));
}

// Returns 0 or an error of libnl.
int send_line(nl_sock* socket, int family, const std::string& line) {
  NetlinkMessage message = ipvs_message(line, family);
  if (!message) return -NLE_INVAL;
  int error = nl_send_auto(socket, message.get());
  return error < 0 ? error : nl_wait_for_ack(socket);
}

Status run_line(const std::string& line) {
  std::istringstream words(line);
  std::vector<std::string> argv;
  for (std::string word; words >> word;) argv.push_back(word);
  auto ended = run_program(argv);
  if (!ended) return ended.error();
  return ended->succeeded() ? Status() : Error(Code::kInvalid, line + ": " + ended->output);
}

Status change_servers(const std::vector<std::string>& lines) {
  std::unique_ptr<nl_sock, void (*)(nl_sock*)> socket(nl_socket_alloc(), nl_socket_free);
  int family = genl_connect(socket.get());
  if (family >= 0) family = genl_ctrl_resolve(socket.get(), IPVS_GENL_NAME);
  if (family < 0) {
    return Error(Code::kUnavailable,
                 "the kernel has no IPVS: load its module with `modprobe ip_vs`, or choose another "
                 "mode of the proxy");
  }
  // Without these, masquerading doesn't work and clients stay with endpoints that are gone.
  for (const char* setting : {"conntrack", "expire_nodest_conn", "expire_quiescent_template"})
    change_setting(std::string("/proc/sys/net/ipv4/vs/") + setting, "1");
  for (const std::string& line : lines) {
    int error = send_line(socket.get(), family, line);
    // It is being drained, or an earlier process added it.
    if (error == -NLE_EXIST)
      error = send_line(socket.get(), family, (line[1] == 'A' ? "-E" : "-e") + line.substr(2));
    if (error < 0) return Error(Code::kInvalid, "IPVS: " + line + ": " + nl_geterror(error));
  }
  return {};
}

}  // namespace

void Ipvs::apply(std::string commands, std::function<void(Status)> done) {
  auto result = std::make_shared<Status>();
  bool drains =
      commands.find("-C\n") != std::string::npos || commands.find("-d ") != std::string::npos;
  ports_.workers.run(
      kIpvsLane, [result, commands = std::move(commands)] { *result = run(commands); },
      lifetime_.bind([this, result, drains, done = std::move(done)] {
        if (drains) sweep_later();
        done(*result);
      }));
}

void Ipvs::check(std::string commands, std::function<void(Status)> done) {
  run_in_scratch_network(ports_.workers,
                         std::bind_front(&Ipvs::run, "ip link set lo up\n" + commands),
                         std::move(done));
}

// Deletes drained endpoints, and repeats that while others still have connections.
void Ipvs::sweep_later() {
  if (sweep_) return;
  sweep_ = ports_.clock.after(kSweepInterval, [this] {
    sweep_.reset();
    auto draining = std::make_shared<bool>();
    auto result = std::make_shared<Status>();
    ports_.workers.run(
        kIpvsLane,
        [draining, result] {
          KernelServers kernel = kernel_servers();
          *draining = is_draining(kernel);
          *result = change_servers(deletions_of_drained(kernel));
        },
        lifetime_.bind([this, draining, result] {
          if (!*result) ports_.log.warn(result->error().message);
          if (*draining || !*result) sweep_later();
        }));
  });
}

Status Ipvs::run(const std::string& commands) {
  std::string nftables;
  std::vector<std::string> servers;
  std::istringstream lines(commands);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("-")) {
      servers.push_back(line);
    } else if (!line.starts_with("ip ")) {
      nftables += line + "\n";
    } else if (Status s = run_line(line); !s) {
      return s;
    }
  }
  Status framed = nftables.empty() ? Status() : Nftables::run(nftables);
  if (!framed) return framed;
  bool whole = !servers.empty() && servers.front() == "-C";
  return change_servers(keeping_connections(servers, whole ? kernel_servers() : KernelServers()));
}

Status Ipvs::remove(const std::string& name) {
  if (!present(name)) return {};
  Status removed = change_servers({"-C"});
  if (!removed && removed.error().code == Code::kUnavailable) removed = {};  // it has no servers
  Status routes = run_line(std::string("ip route flush table local proto ") + kRouteProtocol);
  Status table = Nftables::run("delete table ip " + ipvs_table(name) + "\n");
  return !removed ? removed : !routes ? routes : table;
}

bool Ipvs::present(const std::string& name) {
  return bool(Nftables::run("list chain ip " + ipvs_table(name) + " postrouting\n"));
}

}  // namespace kubus::proxy
