#include "agents/network/netlink/netlink.h"
#include "agents/network/network.h"
#include "bus/host/program.h"
#include "bus/kit/aside.h"
#include "services/common/host/node/kept_file.h"

namespace {

using namespace kubus;

constexpr uintmax_t kMaxKept = 1 << 24;

void keep(const bus::Ports& ports, const std::string& path, std::string text) {
  kit::run_aside(ports, "keep",
                 [=, text = std::move(text)] { return agents::write_kept_file(path, text); });
}

int serve(const bus::HostProgram& program, const network::Cluster& cluster) {
  const bus::Credentials& credentials = program.credentials();
  std::string path = program.values().text("state") + "/nodes";
  bus::Host host(program.host_options());
  auto kernel = network::Netlink::open(cluster);
  if (!kernel) return program.fail(kernel.error());
  if (Status s = (*kernel)->watch(host.loop()); !s) return program.fail(s.error());
  auto kept = agents::read_kept_file(path, kMaxKept);
  network::Network network(
      host.ports(), **kernel,
      {.client = {.cluster = ClusterName(credentials.cluster), .actor = Actor(credentials.actor)},
       .cluster = cluster,
       .kept = kept ? network::machines_from(*kept) : network::Machines(),
       .keep = [ports = host.ports(), path](const network::Machines& now) {
         keep(ports, path, network::to_text(now));
       }});
  return host.run();
}

int remove(const bus::HostProgram& program, const network::Cluster& cluster) {
  auto kernel = network::Netlink::open(cluster);
  Status removed = kernel ? network::carry_out({}, **kernel) : Status(kernel.error());
  return removed ? 0 : program.fail(removed.error());
}

}  // namespace

int main(int argc, char** argv) {
  bus::HostProgram program("kubus-network", "Connects the Pods of this machine with all others");
  program.credentials_are_optional();
  program.options.text("node", "NAME", "Name of this machine's Node");
  program.options.text("state", "DIR", "Directory for the last known Nodes");
  program.options
      .text("interface", "NAME",
            "VXLAN interface for machines on other segments; created if necessary")
      .require();
  program.options.text("pod-cidr", "CIDR", "Address ranges of all Pods, IPV4 or IPV4,IPV6")
      .require();
  program.options.text("added-pod-cidr", "LIST", "Further ranges of Pods, separated by commas", "");
  program.options.flag("vxlan-only",
                       "Use VXLAN on the same segment, too: for networks that drop packets with "
                       "addresses of Pods");
  program.options.flag("remove", "Remove the interface and the routes, then exit");
  if (auto end = program.parse(argc, argv)) return *end;
  const OptionValues& given = program.values();
  auto pods = ip::parse_cluster_ranges(given.text("pod-cidr"), given.text("added-pod-cidr"));
  if (!pods)
    return program.fail(
        Error(Code::kBadRequest,
              "--pod-cidr must be IPV4 or IPV4,IPV6, and --added-pod-cidr networks"),
        2);
  network::Cluster cluster{"", given.text("interface"), *pods};
  if (given.flag("remove")) return remove(program, cluster);
  for (const char* name : {"credentials", "node", "state"}) {
    if (!given.has(name))
      return program.fail(Error(Code::kBadRequest, std::string("--") + name + " is required"), 2);
  }
  cluster.node = given.text("node");
  cluster.vxlan_only = given.flag("vxlan-only");
  return serve(program, cluster);
}
