#include "agents/proxy/conntrack/flows.h"

#include <arpa/inet.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>

#include <memory>
#include <optional>
#include <string>

#include "agents/proxy/conntrack/stale.h"
#include "agents/proxy/host.h"

namespace kubus::proxy {
namespace {

struct Message {
  Message(int type, int flags, uint8_t address_family) : raw(nlmsg_alloc()) {
    nlmsg_put(raw, NL_AUTO_PORT, NL_AUTO_SEQ, NFNL_SUBSYS_CTNETLINK << 8 | type, sizeof(nfgenmsg),
              NLM_F_REQUEST | flags);
    auto* family = static_cast<nfgenmsg*>(nlmsg_data(nlmsg_hdr(raw)));
    *family = {.nfgen_family = address_family, .version = NFNETLINK_V0, .res_id = 0};
  }
  ~Message() { nlmsg_free(raw); }
  Message(const Message&) = delete;
  nl_msg* raw;
};

// The part of a tuple that names one end: an address and a port.
std::optional<SocketAddress> end_of(uint8_t protocol, nlattr* tuple, int address, int port) {
  nlattr *parts[CTA_TUPLE_MAX + 1], *l3[CTA_IP_MAX + 1], *l4[CTA_PROTO_MAX + 1];
  if (!tuple || nla_parse_nested(parts, CTA_TUPLE_MAX, tuple, nullptr) < 0) return std::nullopt;
  if (!parts[CTA_TUPLE_IP] || !parts[CTA_TUPLE_PROTO]) return std::nullopt;
  if (nla_parse_nested(l3, CTA_IP_MAX, parts[CTA_TUPLE_IP], nullptr) < 0 ||
      nla_parse_nested(l4, CTA_PROTO_MAX, parts[CTA_TUPLE_PROTO], nullptr) < 0)
    return std::nullopt;
  if (!l4[CTA_PROTO_NUM] || nla_get_u8(l4[CTA_PROTO_NUM]) != protocol) return std::nullopt;
  if (!l3[address] || !l4[port]) return std::nullopt;
  return SocketAddress{
      ip::from_bytes(nla_data(l3[address]), static_cast<size_t>(nla_len(l3[address]))),
      ntohs(nla_get_u16(l4[port]))};
}

struct Found {
  const StaleFlows& stale;
  uint8_t protocol;
  std::vector<std::unique_ptr<Message>> deletions;
};

// Prepares the deletion of a stale flow: by its tuple, and by its id because a client may have
// started another one with the same tuple.
int on_flow(nl_msg* message, void* context) {
  auto* found = static_cast<Found*>(context);
  nlattr* a[CTA_MAX + 1];
  if (nlmsg_parse(nlmsg_hdr(message), sizeof(nfgenmsg), a, CTA_MAX, nullptr) < 0) return NL_SKIP;
  uint8_t family = static_cast<const nfgenmsg*>(nlmsg_data(nlmsg_hdr(message)))->nfgen_family;
  bool six = family == AF_INET6;
  auto to = end_of(found->protocol, a[CTA_TUPLE_ORIG], six ? CTA_IP_V6_DST : CTA_IP_V4_DST,
                   CTA_PROTO_DST_PORT);
  auto by = end_of(found->protocol, a[CTA_TUPLE_REPLY], six ? CTA_IP_V6_SRC : CTA_IP_V4_SRC,
                   CTA_PROTO_SRC_PORT);
  if (!to || !by || !a[CTA_ID] || !found->stale.contains({*to, *by})) return NL_OK;
  bool answered = !a[CTA_STATUS] || (ntohl(nla_get_u32(a[CTA_STATUS])) & IPS_SEEN_REPLY) != 0;
  if (found->protocol == IPPROTO_TCP && answered) return NL_OK;
  auto deletion = std::make_unique<Message>(IPCTNL_MSG_CT_DELETE, NLM_F_ACK, family);
  for (int part : {CTA_TUPLE_ORIG, CTA_ID})
    nla_put(deletion->raw, a[part]->nla_type, nla_len(a[part]), nla_data(a[part]));
  found->deletions.push_back(std::move(deletion));
  return NL_OK;
}

Error failed(const char* doing, int error) {
  return Error(Code::kUnavailable, std::string("can't ") + doing + ": " + nl_geterror(error));
}

}  // namespace

Result<int> end_stale_flows(const std::vector<Frontend>& frontends) {
  std::unique_ptr<nl_sock, void (*)(nl_sock*)> socket(nl_socket_alloc(), nl_socket_free);
  StaleFlows stale(frontends, own_addresses());
  bool tcp = !frontends.empty() && frontends.front().protocol == "tcp";
  Found found{stale, tcp ? uint8_t{IPPROTO_TCP} : uint8_t{IPPROTO_UDP}, {}};
  nl_socket_modify_cb(socket.get(), NL_CB_VALID, NL_CB_CUSTOM, on_flow, &found);
  int error = nl_connect(socket.get(), NETLINK_NETFILTER);
  Message list(IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_UNSPEC);
  if (tcp) {  // the kernel leaves out the many that were answered
    nla_put_u32(list.raw, CTA_STATUS, 0);
    nla_put_u32(list.raw, CTA_STATUS_MASK, htonl(IPS_SEEN_REPLY));
  }
  if (error >= 0) error = nl_send_auto(socket.get(), list.raw);
  if (error >= 0) error = nl_recvmsgs_default(socket.get());
  if (error < 0) return failed("list the kernel's connections", error);
  int removed = 0;
  for (const auto& deletion : found.deletions) {
    error = nl_send_auto(socket.get(), deletion->raw);
    if (error >= 0) error = nl_wait_for_ack(socket.get());
    if (error < 0 && error != -NLE_OBJ_NOTFOUND) return failed("remove a flow", error);
    removed += error >= 0;
  }
  return removed;
}

}  // namespace kubus::proxy
