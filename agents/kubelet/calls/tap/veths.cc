#include "agents/kubelet/calls/tap/veths.h"

#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>

#include <functional>
#include <memory>

#include "schemas/lib/base/ip.h"

namespace kubus::kubelet {
namespace {

using TakeReply = std::function<void(nlmsghdr*)>;

// Sends a request with one attribute, and passes on each reply.
template <class Header, class Value>
Status ask_kernel(int type, int flags, Header header, int attribute, const Value& value,
                  TakeReply take) {
  std::unique_ptr<nl_sock, void (*)(nl_sock*)> route(nl_socket_alloc(), nl_socket_free);
  int error = nl_connect(route.get(), NETLINK_ROUTE);
  if (error < 0) return Error(Code::kInternal, nl_geterror(error));
  const int on = 1;  // or else the kernel ignores IFA_TARGET_NETNSID
  ::setsockopt(nl_socket_get_fd(route.get()), SOL_NETLINK, NETLINK_GET_STRICT_CHK, &on, sizeof on);
  auto on_reply = [](nl_msg* reply, void* function) -> int {
    (*static_cast<TakeReply*>(function))(nlmsg_hdr(reply));
    return NL_OK;
  };
  nl_socket_modify_cb(route.get(), NL_CB_VALID, NL_CB_CUSTOM, on_reply, &take);
  nl_msg* request = nlmsg_alloc_simple(type, flags);
  nlmsg_append(request, &header, sizeof header, NLMSG_ALIGNTO);
  nla_put(request, attribute, sizeof value, &value);
  error = nl_send_sync(route.get(), request);
  if (error >= 0) return {};
  return Error(error == -NLE_DUMP_INTR ? Code::kConflict : Code::kInternal, nl_geterror(error));
}

}  // namespace

Result<std::vector<Veth>> list_veths() {
  const struct {
    nlattr header{sizeof(nlattr) + sizeof "veth", IFLA_INFO_KIND};
    char name[8] = "veth";
  } kind;
  // Other Pods that start or end interrupt the list.
  for (int tries = 1;; ++tries) {
    std::vector<Veth> veths;
    Status listed =
        ask_kernel(RTM_GETLINK, NLM_F_DUMP, ifinfomsg{}, IFLA_LINKINFO, kind, [&](nlmsghdr* link) {
          nlattr* peer = nlmsg_find_attr(link, sizeof(ifinfomsg), IFLA_LINK);
          nlattr* network = nlmsg_find_attr(link, sizeof(ifinfomsg), IFLA_LINK_NETNSID);
          int index = static_cast<ifinfomsg*>(nlmsg_data(link))->ifi_index;
          if (peer && network) veths.push_back({index, nla_get_s32(peer), nla_get_s32(network)});
        });
    if (listed) return veths;
    if (listed.error().code != Code::kConflict || tries == 10)
      return Error(Code::kInternal, "can't list the veths: " + listed.error().message);
  }
}

bool leads_to(const Veth& veth, const std::vector<std::string>& addresses) {
  bool found = false;
  auto compare = [&](nlmsghdr* reply) {
    nlattr* own = nlmsg_find_attr(reply, sizeof(ifaddrmsg), IFA_LOCAL);
    if (!own) own = nlmsg_find_attr(reply, sizeof(ifaddrmsg), IFA_ADDRESS);
    if (!own) return;
    for (const std::string& address : addresses)
      found |= ip::parse_address(address) == ip::from_bytes(nla_data(own), nla_len(own));
  };
  // An error means that the namespace has just been removed.
  (void)ask_kernel(RTM_GETADDR, NLM_F_DUMP,
                   ifaddrmsg{.ifa_index = static_cast<uint32_t>(veth.peer_index)},
                   IFA_TARGET_NETNSID, veth.peer_namespace_id, compare);
  return found;
}

// libbpf's function would accept a qdisc "ingress", which puts both filters in one direction.
Status add_clsact(const Veth& veth) {
  tcmsg qdisc{
      .tcm_ifindex = veth.index, .tcm_handle = TC_H_MAJ(TC_H_CLSACT), .tcm_parent = TC_H_CLSACT};
  Status added =
      ask_kernel(RTM_NEWQDISC, NLM_F_CREATE, qdisc, TCA_KIND, "clsact", [](nlmsghdr*) {});
  if (added) return {};
  return Error(Code::kInternal,
               "the Pod's veth has another ingress qdisc, or the kernel lacks sch_ingress: " +
                   added.error().message);
}

}  // namespace kubus::kubelet
