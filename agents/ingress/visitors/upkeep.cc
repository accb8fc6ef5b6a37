#include "agents/ingress/visitors/upkeep.h"

#include "agents/ingress/config/health.h"
#include "agents/ingress/haproxy/control.h"
#include "agents/ingress/haproxy/main_file.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/visitors/cut_off.h"
#include "agents/ingress/visitors/keepalived.h"
#include "agents/ingress/visitors/leaving.h"
#include "services/common/host/os/files.h"

namespace kubus::ingress::visitors {
namespace {

void avoid_pods_on(const std::set<ip::Range>& dead, const std::string& servers,
                   const std::string& directory) {
  auto is_dead = [&](const Endpoint& e) { return agents::is_on(dead, e.address); };
  for (const std::string& command : health_commands(servers, is_dead)) {
    if (!ask(directory, kAdminSocket, command)) return;
  }
}

// Returns why the machine can't hold the address. The address comes from haproxy's files, so it is
// known after a boot without the store.
Status run_round(const std::set<ip::Range>& dead, bool is_cut_off, const std::string& directory) {
  const Result<std::string> servers = ask(directory, kAdminSocket, "show servers state");
  if (servers) {
    avoid_pods_on(dead, *servers, directory);
    (void)set_variable(directory, kCutOffVariable,
                       is_cut_off ? 1 : 0);  // the next round repeats it
  }
  const Result<bool> leaving = check_leaving(directory);
  if (servers && !leaving) return {};  // a reload can cost one answer
  if (leaving && *leaving) return {};  // keepalived belongs to that command
  auto shared = ip::parse_address(read_listening(directory).shared_address);
  if (leaving && shared && !is_cut_off)
    return run_keepalived(directory, *shared, Control(directory, 0).pid());
  stop_keepalived(directory);
  return {};
}

// A node without haproxy needs no probes.
std::set<ip::Range> ranges_to_probe(const std::string& directory) {
  if (!exists(directory + "/" + kMainFile)) return {};
  return agents::routed_node_ranges();
}

}  // namespace

Upkeep::Upkeep(bus::Ports ports, std::string directory, std::string leases_file)
    : ports_(ports),
      directory_(std::move(directory)),
      leases_file_(std::move(leases_file)),
      machines_(ports, {.changed = std::bind_front(&Upkeep::on_silence, this),
                        .directory = directory_ + "/visitors",
                        .ranges = std::bind_front(ranges_to_probe, directory_)}) {
  begin_round();
}

void Upkeep::on_silence(const agents::Silence& silence) {
  silence_ = silence;
  begin_round();
}

// The file is in memory, and the routes are read only while there are leases and silent machines.
void Upkeep::check_cut_off() {
  pool::LeaseEnds leases;
  if (!silence_.all.empty()) leases = pool::decode_lease_ends(read_or_empty(leases_file_));
  const bool now =
      !leases.empty() && is_cut_off(leases, ports_.clock, agents::routed_node_ranges(), silence_);
  if (std::exchange(is_cut_off_, now) == now) return;
  ports_.log.warn(
      now ? "this machine gives up its visitors: the lease of a claim has ended, and no "
            "other machine answers; `kubus doctor` names the claim"
          : "this machine takes visitors again");
}

void Upkeep::begin_round() {
  check_cut_off();
  auto offered = std::make_shared<Status>();
  ports_.workers.run(
      "visitors",
      [offered, directory = directory_, is_cut_off = is_cut_off_,
       dead = trusts_endpoints_ ? silence_.lost : silence_.all] {
        *offered = run_round(dead, is_cut_off, directory);
      },
      lifetime_.bind([this, offered] {
        const std::string trouble = *offered ? "" : offered->error().message;
        if (std::exchange(trouble_, trouble) != trouble && !trouble.empty())
          ports_.log.warn("this machine can't hold the visitors' address: " + trouble);
        timer_ = ports_.clock.after(std::chrono::seconds(1), [this] { begin_round(); });
      }));
}

}  // namespace kubus::ingress::visitors
