#include "agents/proxy/conntrack/flows.h"

#include <arpa/inet.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agents/proxy/conntrack/resets.h"
#include "agents/proxy/conntrack/stale.h"
#include "agents/proxy/host.h"
#include "schemas/lib/base/range_list.h"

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

// An entry of the kernel's table, while it is being listed.
struct Tracked {
  Flow flow;
  SocketAddress client;
  bool answered = false, marked_dead = false;
  nlattr** attributes = nullptr;

  // Returns a message about it: by its tuple, and by its id because a client may have started
  // another one with the same tuple.
  std::unique_ptr<Message> message(int type) const {
    auto out = std::make_unique<Message>(type, NLM_F_ACK, ip::socket_family(client.address.family));
    for (nlattr* part : {attributes[CTA_TUPLE_ORIG], attributes[CTA_ID]})
      nla_put(out->raw, part->nla_type, nla_len(part), nla_data(part));
    return out;
  }
};

Error failed(const char* doing, int error) {
  return Error(Code::kUnavailable, std::string("can't ") + doing + ": " + nl_geterror(error));
}

class Tracker {
 public:
  Tracker() {
    nl_socket_modify_cb(socket_.get(), NL_CB_VALID, NL_CB_CUSTOM, on_entry, this);
    connected_ = nl_connect(socket_.get(), NETLINK_NETFILTER);
  }
  Tracker(const Tracker&) = delete;

  // `only_unanswered`: lets the kernel leave out the many others, if it can.
  Status list(uint8_t protocol, bool only_unanswered, std::function<void(const Tracked&)> visit) {
    protocol_ = protocol;
    visit_ = std::move(visit);
    Message request(IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_UNSPEC);
    if (only_unanswered) {
      nla_put_u32(request.raw, CTA_STATUS, 0);
      nla_put_u32(request.raw, CTA_STATUS_MASK, htonl(IPS_SEEN_REPLY));
    }
    int error = connected_ < 0 ? connected_ : nl_send_auto(socket_.get(), request.raw);
    if (error >= 0) error = nl_recvmsgs_default(socket_.get());
    return error < 0 ? Status(failed("list the kernel's connections", error)) : Status();
  }

  // Returns whether the entry still existed.
  Result<bool> change(const Message& message) {
    int error = nl_send_auto(socket_.get(), message.raw);
    if (error >= 0) error = nl_wait_for_ack(socket_.get());
    if (error < 0 && error != -NLE_OBJ_NOTFOUND) return failed("end a connection", error);
    return error >= 0;
  }

 private:
  static int on_entry(nl_msg* message, void* context) {
    const auto* self = static_cast<Tracker*>(context);
    nlattr* a[CTA_MAX + 1];
    if (nlmsg_parse(nlmsg_hdr(message), sizeof(nfgenmsg), a, CTA_MAX, nullptr) < 0) return NL_SKIP;
    bool six =
        static_cast<const nfgenmsg*>(nlmsg_data(nlmsg_hdr(message)))->nfgen_family == AF_INET6;
    int source = six ? CTA_IP_V6_SRC : CTA_IP_V4_SRC, target = six ? CTA_IP_V6_DST : CTA_IP_V4_DST;
    auto from = end_of(self->protocol_, a[CTA_TUPLE_ORIG], source, CTA_PROTO_SRC_PORT);
    auto to = end_of(self->protocol_, a[CTA_TUPLE_ORIG], target, CTA_PROTO_DST_PORT);
    auto by = end_of(self->protocol_, a[CTA_TUPLE_REPLY], source, CTA_PROTO_SRC_PORT);
    if (!from || !to || !by || !a[CTA_ID]) return NL_OK;
    self->visit_(
        {.flow = {*to, *by},
         .client = *from,
         .answered = !a[CTA_STATUS] || (ntohl(nla_get_u32(a[CTA_STATUS])) & IPS_SEEN_REPLY) != 0,
         .marked_dead = a[CTA_MARK] && ntohl(nla_get_u32(a[CTA_MARK])) == kDeadMark,
         .attributes = a});
    return NL_OK;
  }

  std::unique_ptr<nl_sock, void (*)(nl_sock*)> socket_{nl_socket_alloc(), nl_socket_free};
  int connected_ = 0;
  uint8_t protocol_ = 0;
  std::function<void(const Tracked&)> visit_;
};

struct Connection {
  Flow flow;
  SocketAddress client;
  std::unique_ptr<Message> marking;
};

ip::Range machine_of(const ip::Address& pod) {
  return ip::network_of(pod, ip::node_bits(pod.family));
}

bool is_established(const Tracked& tracked) {
  nlattr* info = tracked.attributes[CTA_PROTOINFO];
  for (int part : {int{CTA_PROTOINFO_TCP}, int{CTA_PROTOINFO_TCP_STATE}}) {
    if (info) info = nla_find(static_cast<nlattr*>(nla_data(info)), nla_len(info), part);
  }
  // A client that has closed only its own direction may still wait for an answer.
  return info && nla_get_u8(info) >= TCP_CONNTRACK_ESTABLISHED &&
         nla_get_u8(info) <= TCP_CONNTRACK_CLOSE_WAIT;
}

// Returns the servers for which their own machine reports that nobody has the address.
std::set<ip::Address> vacant_servers(const std::vector<Connection>& connections) {
  constexpr std::chrono::seconds kNeighbourTimeout{4};  // the kernel searches for three
  constexpr size_t kMaxServers = 500;
  std::set<ip::Address> targets, out;
  for (const Connection& c : connections) {
    const ip::Address& server = c.flow.served_by.address;
    if (targets.size() < kMaxServers)
      targets.insert({server, agents::bridge_address(machine_of(server))});
  }
  auto answers = agents::probe(targets, kNeighbourTimeout);
  for (const auto& [address, answer] : answers) {
    if (answer == agents::ProbeAnswer::kUnreachable &&
        answers.at(agents::bridge_address(machine_of(address))) == agents::ProbeAnswer::kPresent)
      out.insert(address);
  }
  return out;
}

void prompt(const Connection& c) {
  agents::send_segment(c.flow.sent_to.address, c.client.address,
                       prompt_segment(c.flow.sent_to, c.client));
}

Status reset(Tracker& tracker, const Connection& c) {
  auto marked = tracker.change(*c.marking);
  if (!marked) return marked.error();
  if (*marked) prompt(c);
  return {};
}

}  // namespace

Result<int> end_stale_flows(const std::vector<Frontend>& frontends) {
  StaleFlows stale(frontends, own_addresses());
  bool tcp = !frontends.empty() && frontends.front().protocol == "tcp";
  std::vector<std::unique_ptr<Message>> deletions;
  Tracker tracker;
  Status listed = tracker.list(tcp ? IPPROTO_TCP : IPPROTO_UDP, tcp, [&](const Tracked& t) {
    if (stale.contains(t.flow) && !(tcp && t.answered))
      deletions.push_back(t.message(IPCTNL_MSG_CT_DELETE));
  });
  if (!listed) return listed.error();
  int removed = 0;
  for (const auto& deletion : deletions) {
    auto existed = tracker.change(*deletion);
    if (!existed) return existed.error();
    removed += *existed;
  }
  return removed;
}

Status reset_connections(const agents::Outages& outages) {
  std::vector<Connection> dead, doubtful;
  std::vector<std::unique_ptr<Message>> deletions;
  Tracker tracker;
  Status status = tracker.list(IPPROTO_TCP, false, [&](const Tracked& t) {
    ip::Range machine = machine_of(t.flow.served_by.address);
    bool is_dead = outages.dead.contains(machine);
    if ((!is_dead && !outages.returned.contains(machine)) || !is_established(t)) return;
    // It was reset before. Older kernels don't notice that, and would keep the entry for days.
    if (t.marked_dead) deletions.push_back(t.message(IPCTNL_MSG_CT_DELETE));
    Connection c{t.flow, t.client, t.message(IPCTNL_MSG_CT_NEW)};
    nla_put_u32(c.marking->raw, CTA_MARK, htonl(kDeadMark));
    (is_dead || t.marked_dead ? dead : doubtful).push_back(std::move(c));
  });
  for (const Connection& c : dead) {
    if (status) status = reset(tracker, c);
  }
  // Each client gets one prompt: it would ignore another within half a second.
  std::set<ip::Address> vacant = vacant_servers(doubtful);
  for (const Connection& c : doubtful) {
    if (!vacant.contains(c.flow.served_by.address)) {
      prompt(c);
    } else if (status) {
      status = reset(tracker, c);
    }
  }
  for (const auto& deletion : deletions) (void)tracker.change(*deletion);
  return status;
}

}  // namespace kubus::proxy
