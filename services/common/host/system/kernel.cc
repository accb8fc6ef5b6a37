#include "services/common/host/system/kernel.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>

#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/cgroups.h"
#include "services/common/host/system/distribution.h"

namespace kubus {
namespace {

// Returns the errno with which the kernel answers a netlink request.
template <class Body>
int netlink_error(int protocol, int type, int flags, const Body& body) {
  int fd = ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);
  if (fd < 0) return errno;
  struct {
    nlmsghdr header;
    Body body;
  } request{{sizeof request, static_cast<uint16_t>(type),
             static_cast<uint16_t>(NLM_F_REQUEST | NLM_F_ACK | flags), 0, 0},
            body};
  struct {
    nlmsghdr header;
    nlmsgerr error;
  } answer{};
  bool answered =
      ::send(fd, &request, sizeof request, 0) > 0 && ::recv(fd, &answer, sizeof answer, 0) > 0;
  ::close(fd);
  return answered && answer.header.nlmsg_type == NLMSG_ERROR ? -answer.error.error : 0;
}

// The kernel loads the module on demand. It may refuse a kind that it has with another error.
bool has_link_kind(std::string_view kind) {
  constexpr size_t kNameBytes = 8;
  struct {
    ifinfomsg link{};
    rtattr info{2 * sizeof(rtattr) + kNameBytes, IFLA_LINKINFO};
    rtattr kind{sizeof(rtattr) + kNameBytes, IFLA_INFO_KIND};
    std::array<char, kNameBytes> name{};
  } body;
  kind.copy(body.name.data(), kNameBytes - 1);
  return netlink_error(NETLINK_ROUTE, RTM_NEWLINK, NLM_F_CREATE, body) != EOPNOTSUPP;
}

bool has_nftables() {
  int error =
      netlink_error(NETLINK_NETFILTER, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN, 0, nfgenmsg{});
  return error != EPROTONOSUPPORT && error != EINVAL;
}

KernelLack missing_module(std::string_view module, std::string_view consequence,
                          bool stops_pods = false) {
  return {fmt::format("the kernel lacks the module {}, so {}", module, consequence),
          how_to_load_module(module), stops_pods};
}

// The plugin "bridge" writes such a rule for each Pod.
void check_masquerading(std::vector<KernelLack>* out) {
  std::string iptables = find_program("iptables");
  if (iptables.empty())
    return out->push_back({"iptables is not installed", how_to_install("iptables"), true});
  auto added = output_of_program({iptables, "-w", "-t", "nat", "-A", "POSTROUTING", "-m", "comment",
                                  "--comment", "trial", "-j", "MASQUERADE"});
  if (added) return;
  const std::string& error = added.error().message;
  out->push_back(
      {fmt::format("iptables can't masquerade Pods: {}", error.substr(0, error.find('\n'))),
       how_to_load_module("-a xt_comment xt_MASQUERADE"), true});
}

void check_in_own_network(const NetworkNeeds& needs, std::vector<KernelLack>* out) {
  if (needs.bridge) {
    for (const char* kind : {"bridge", "veth"}) {
      if (!has_link_kind(kind)) out->push_back(missing_module(kind, "Pods get no network", true));
    }
    check_masquerading(out);
  }
  if (needs.nftables && !has_nftables())
    out->push_back(missing_module("nf_tables", "Services and NetworkPolicies don't work"));
  if (needs.vxlan && !has_link_kind("vxlan"))
    out->push_back(missing_module("vxlan", "Pods don't reach other machines through a tunnel"));
}

}  // namespace

std::vector<KernelLack> check_cgroups(const std::string& root) {
  const std::string mount = root + kCgroups;
  const Cgroups found = find_controllers(mount);
  if (!found.unified && found.controllers.empty())
    return {
        {fmt::format("no cgroups are mounted at {}", kCgroups), how_to_mount_cgroups(root), true}};
  std::vector<KernelLack> out;
  auto need = [&](const char* name, std::string_view consequence, bool stops_pods) {
    if (found.controllers.contains(name)) return;
    out.push_back({fmt::format("the cgroup controller {} is missing, so {}", name, consequence),
                   how_to_enable_controller(name, root), stops_pods});
  };
  need("cpu", "no container can start", true);
  if (!found.unified) need("devices", "no container can start", true);
  need("memory", "memory limits aren't enforced", false);
  // The directory above the hierarchies of version 1 is often read-only.
  std::string writable = found.unified ? mount : mount + "/cpu";
  if (::access(writable.c_str(), W_OK) != 0 && errno == EROFS) {
    out.push_back({fmt::format("the cgroups at {} are read-only", kCgroups),
                   "mount them writable; a container must be privileged", true});
  }
  return out;
}

std::vector<KernelLack> check_network(const NetworkNeeds& needs) {
  std::vector<KernelLack> out;
  int before = ::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
  if (before < 0) return out;
  // In a user namespace, a thread may be able to leave its network but not to return.
  if (::setns(before, CLONE_NEWNET) == 0 && ::unshare(CLONE_NEWNET) == 0) {
    check_in_own_network(needs, &out);
    if (::setns(before, CLONE_NEWNET) != 0) std::abort();
    if (needs.bridge && !exists("/proc/sys/net/bridge/bridge-nf-call-iptables"))
      out.push_back(missing_module("br_netfilter", "Services fail between Pods of this node"));
  }
  ::close(before);
  return out;
}

}  // namespace kubus
