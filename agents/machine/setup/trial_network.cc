#include "agents/machine/setup/trial_network.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agents/machine/state/trial.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::machine {
namespace {

constexpr const char* kOwnNetwork = "/proc/thread-self/ns/net";

// Both ends are in a /30 of 198.18.0.0/16, which is reserved for tests.
std::string end_of_link(const Layout& layout, int host) {
  constexpr int kNetworkBits = 0xfc;
  auto digest = secrets::sha256(as_bytes(layout.dir));
  return fmt::format("198.18.{}.{}", int{digest[0]}, (digest[1] & kNetworkBits) + host);
}

std::string link_name(const Layout& layout) {
  return "tr-" + layout.id();
}

// No word of these commands has a space.
Status run_commands(const std::vector<std::string>& commands) {
  for (const std::string& command : commands) {
    if (auto done = output_of_program(split(command, ' ')); !done)
      return Error(Code::kUnavailable, fmt::format("cannot set up the trial's network: `{}`: {}",
                                                   command, done.error().message));
  }
  return {};
}

// The rules of this machine for the packets that the trial lets out. `verb`: "-I" or "-D".
std::vector<std::string> forwarding_rules(const Layout& layout, const char* verb) {
  return {fmt::format("iptables -w -t nat {} POSTROUTING -s {} -j MASQUERADE", verb,
                      trial_address(layout)),
          fmt::format("iptables -w {} FORWARD -i {} -j ACCEPT", verb, link_name(layout)),
          fmt::format("iptables -w {} FORWARD -o {} -m conntrack --ctdir REPLY -j ACCEPT", verb,
                      link_name(layout))};
}

// The table mangle sees a packet after a Service has changed its destination, and before
// masquerading hides its source.
std::vector<std::string> inner_commands(const Layout& layout, const ClusterConfig& config,
                                        const std::vector<std::string>& allowed) {
  const std::string rule = "iptables -w -t mangle -A POSTROUTING -o eth0",
                    gateway = end_of_link(layout, 1);
  auto ipv4_of = [](const std::string& ranges) {
    for (const std::string& range : split(ranges, ',')) {
      if (range.find(':') == std::string::npos) return range;
    }
    return ranges;
  };
  std::vector<std::string> out{rule + " -m conntrack --ctdir REPLY -j ACCEPT"};
  for (const std::string& range : allowed) {
    out.push_back(fmt::format("{} -s {} -d {} -j ACCEPT", rule, ipv4_of(config.pod_cidr), range));
    // The cluster's DNS asks the machine's name servers for the Pods.
    for (const char* protocol : {"udp", "tcp"})
      out.push_back(fmt::format("{} -d {} -p {} --dport 53 -j ACCEPT", rule, range, protocol));
  }
  out.insert(
      out.end(),
      {rule + " -j DROP", "ip link set lo up", "ip link set eth0 addrgenmode none",
       fmt::format("ip address add {}/30 dev eth0", trial_address(layout)), "ip link set eth0 up"});
  // Without a route, an application learns at once that it gets nowhere.
  out.push_back(fmt::format("ip route replace {} via {}", ipv4_of(config.service_cidr), gateway));
  for (const std::string& range : allowed)
    out.push_back(fmt::format("ip route replace {} via {}", range, gateway));
  return out;
}

Status connect_outside(const Layout& layout, int inside, bool forwards) {
  std::string link = link_name(layout);
  Status s =
      run_commands({fmt::format("ip link add {} type veth peer name eth0 netns /proc/{}/fd/{}",
                                link, ::getpid(), inside),
                    fmt::format("ip link set {} addrgenmode none", link),
                    fmt::format("ip address add {}/30 dev {}", end_of_link(layout, 1), link),
                    fmt::format("ip link set {} up", link)});
  if (s && forwards) s = write_in_place("/proc/sys/net/ipv4/ip_forward", "1");
  if (s && forwards) s = run_commands(forwarding_rules(layout, "-I"));
  std::string outside = TrialFiles(layout).outside();
  if (s) s = write_file(outside, "");
  if (s && ::mount(kOwnNetwork, outside.c_str(), nullptr, MS_BIND, nullptr) != 0)
    return errno_error("cannot mount " + outside);
  return s;
}

}  // namespace

std::string trial_address(const Layout& layout) {
  return end_of_link(layout, 2);
}

Status start_in_trial_network(const Layout& layout, const ClusterConfig& config,
                              const std::vector<std::string>& allowed,
                              const std::function<Status()>& start) {
  auto enter = [](int network) {
    return ::setns(network, CLONE_NEWNET) == 0 ? Status()
                                               : errno_error("cannot change the network namespace");
  };
  int outside = ::open(kOwnNetwork, O_RDONLY | O_CLOEXEC);
  Status s =
      ::unshare(CLONE_NEWNET) == 0 ? Status() : errno_error("cannot create a network namespace");
  int inside = ::open(kOwnNetwork, O_RDONLY | O_CLOEXEC);
  if (s) s = enter(outside);
  if (s) s = connect_outside(layout, inside, !allowed.empty());
  if (s) s = enter(inside);
  if (s) s = run_commands(inner_commands(layout, config, allowed));
  if (s) s = start();
  Status back = enter(outside);
  ::close(inside);
  ::close(outside);
  return s ? back : s;
}

Status leave_trial_network(const Layout& layout) {
  std::vector<std::string> removals = forwarding_rules(layout, "-D");
  removals.push_back("ip link delete " + link_name(layout));
  for (const std::string& command : removals) (void)run_commands({command});  // it may not be there
  ::umount2(TrialFiles(layout).outside().c_str(), MNT_DETACH);
  return ::unshare(CLONE_NEWNET) == 0 ? Status() : errno_error("cannot create a network namespace");
}

}  // namespace kubus::machine
