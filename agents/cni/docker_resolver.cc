#include "agents/cni/docker_resolver.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <unistd.h>

#include "agents/cni/links.h"
#include "services/common/host/node/containers/docker_resolver.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::cni {
namespace {

// Unlike a socket, rules leave port 53 to the Pod's programs, and outlast every agent.
constexpr const char* kResolverRules = R"(*nat
-A OUTPUT -d {0} -p udp --dport 53 -j DNAT --to-destination {1}
-A OUTPUT -d {0} -p tcp --dport 53 -j DNAT --to-destination {1}
COMMIT
)";

// Moves this program to the Pod's network.
Status redirect_questions(const ConnectedPod& pod, const ip::Address& server) {
  // Packets from 127.0.0.1 could leave only with route_localnet, which would open the Pod's
  // loopback to its neighbours.
  Status routed = set_loopback_source(*ip::parse_address(containers::kDockerResolverAddress),
                                      pod.address, pod.network_namespace);
  if (!routed) return routed;
  auto ended = run_program(
      {"iptables-restore", "--wait"}, Capture::kBoth,
      fmt::format(kResolverRules, containers::kDockerResolverAddress, ip::text_of(server)));
  if (!ended) return ended.error();
  return ended->succeeded() ? Status() : Error(Code::kInternal, ended->output);
}

}  // namespace

Status set_up_docker_resolver(const std::string& kubelet_state, const ConnectedPod& pod) {
  std::string clients = kubelet_state + containers::kDockerClientsDirectory;
  std::string link = clients + ip::text_of(pod.address);
  ::unlink(link.c_str());
  auto server = ip::parse_address(
      read_or_empty(kubelet_state + "/pods/" + pod.uid + containers::kDockerResolverFile));
  if (!server) return {};
  if (Status s = make_directories(clients); !s) return s;
  if (::symlink(pod.ns.c_str(), link.c_str()) != 0) return errno_error("can't create " + link);
  const int own_network = ::open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
  if (own_network < 0) return errno_error("can't open the node's network");
  Status out = redirect_questions(pod, *server);
  // The standard plugin runs next, and needs the node's network.
  if (::setns(own_network, CLONE_NEWNET) != 0) out = errno_error("can't leave the Pod's network");
  ::close(own_network);
  return out;
}

}  // namespace kubus::cni
