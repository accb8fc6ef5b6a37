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
#include <utility>

#include "agents/proxy/conntrack/resets.h"
#include "agents/proxy/conntrack/stale.h"
#include "agents/proxy/host.h"
#include "schemas/lib/base/range_list.h"
#include "services/common/host/interface/machines.h"

namespace kubus::proxy {
namespace {

// Packets can get lost, so a server is asked again. Linux ignores prompts that follow each other
// within half a second.
constexpr int kQuestions = 5;
constexpr bus::Duration kQuestionPause = std::chrono::seconds(1);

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

// An entry of the kernel's table.
struct Tracked {
  Flow flow;
  SocketAddress client;
  bool answered = false, established = false;
  uint32_t mark = 0;
  // Its original tuple, and its id because a client may have started another one with that tuple.
  std::string tuple;
  uint32_t id = 0;
};

// A client that has closed only its own direction may still wait for an answer.
bool is_established(nlattr* info) {
  for (int part : {int{CTA_PROTOINFO_TCP}, int{CTA_PROTOINFO_TCP_STATE}}) {
    if (info) info = nla_find(static_cast<nlattr*>(nla_data(info)), nla_len(info), part);
  }
  return info && nla_get_u8(info) >= TCP_CONNTRACK_ESTABLISHED &&
         nla_get_u8(info) <= TCP_CONNTRACK_CLOSE_WAIT;
}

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
  Result<std::vector<Tracked>> list(uint8_t protocol, bool only_unanswered,
                                    std::function<bool(const Tracked&)> wanted) {
    protocol_ = protocol;
    wanted_ = std::move(wanted);
    Message request(IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_UNSPEC);
    if (only_unanswered) {
      nla_put_u32(request.raw, CTA_STATUS, 0);
      nla_put_u32(request.raw, CTA_STATUS_MASK, htonl(IPS_SEEN_REPLY));
    }
    int error = connected_ < 0 ? connected_ : nl_send_auto(socket_.get(), request.raw);
    if (error >= 0) error = nl_recvmsgs_default(socket_.get());
    if (error < 0) return failed("list the kernel's connections", error);
    return std::exchange(found_, {});
  }

  // Sets the entry's mark, or deletes the entry without one. Returns whether it still existed.
  Result<bool> change(const Tracked& entry, std::optional<uint32_t> mark) {
    Message message(mark ? IPCTNL_MSG_CT_NEW : IPCTNL_MSG_CT_DELETE, NLM_F_ACK,
                    ip::socket_family(entry.client.address.family));
    nla_put(message.raw, CTA_TUPLE_ORIG | NLA_F_NESTED, static_cast<int>(entry.tuple.size()),
            entry.tuple.data());
    nla_put_u32(message.raw, CTA_ID, entry.id);
    if (mark) nla_put_u32(message.raw, CTA_MARK, htonl(*mark));
    int error = nl_send_auto(socket_.get(), message.raw);
    if (error >= 0) error = nl_wait_for_ack(socket_.get());
    if (error < 0 && error != -NLE_OBJ_NOTFOUND) return failed("end a connection", error);
    return error >= 0;
  }

 private:
  static int on_entry(nl_msg* message, void* context) {
    auto* self = static_cast<Tracker*>(context);
    nlattr* a[CTA_MAX + 1];
    if (nlmsg_parse(nlmsg_hdr(message), sizeof(nfgenmsg), a, CTA_MAX, nullptr) < 0) return NL_SKIP;
    bool six =
        static_cast<const nfgenmsg*>(nlmsg_data(nlmsg_hdr(message)))->nfgen_family == AF_INET6;
    int source = six ? CTA_IP_V6_SRC : CTA_IP_V4_SRC, target = six ? CTA_IP_V6_DST : CTA_IP_V4_DST;
    auto from = end_of(self->protocol_, a[CTA_TUPLE_ORIG], source, CTA_PROTO_SRC_PORT);
    auto to = end_of(self->protocol_, a[CTA_TUPLE_ORIG], target, CTA_PROTO_DST_PORT);
    auto by = end_of(self->protocol_, a[CTA_TUPLE_REPLY], source, CTA_PROTO_SRC_PORT);
    if (!from || !to || !by || !a[CTA_ID]) return NL_OK;
    Tracked entry{
        .flow = {*to, *by},
        .client = *from,
        .answered = !a[CTA_STATUS] || (ntohl(nla_get_u32(a[CTA_STATUS])) & IPS_SEEN_REPLY) != 0,
        .established = is_established(a[CTA_PROTOINFO]),
        .mark = a[CTA_MARK] ? ntohl(nla_get_u32(a[CTA_MARK])) : 0,
        .tuple = std::string(static_cast<const char*>(nla_data(a[CTA_TUPLE_ORIG])),
                             static_cast<size_t>(nla_len(a[CTA_TUPLE_ORIG]))),
        .id = nla_get_u32(a[CTA_ID])};
    if (self->wanted_(entry)) self->found_.push_back(std::move(entry));
    return NL_OK;
  }

  std::unique_ptr<nl_sock, void (*)(nl_sock*)> socket_{nl_socket_alloc(), nl_socket_free};
  int connected_ = 0;
  uint8_t protocol_ = 0;
  std::function<bool(const Tracked&)> wanted_;
  std::vector<Tracked> found_;
};

// Gives the connection a mark, and makes its client send a packet.
Status prompt(Tracker& tracker, const Tracked& connection, uint32_t mark) {
  auto existed = tracker.change(connection, mark);
  if (!existed) return existed.error();
  agents::send_segment(connection.flow.sent_to.address, connection.client.address,
                       prompt_segment(connection.flow.sent_to, connection.client));
  return {};
}

ip::Range machine_of(const Tracked& connection) {
  const ip::Address& server = connection.flow.served_by.address;
  return ip::network_of(server, ip::node_bits(server.family));
}

// Asks all servers at first, then those that haven't answered, and at last resets their clients.
Status ask_servers(const std::map<ip::Range, int>& asked) {
  Tracker tracker;
  auto open = tracker.list(IPPROTO_TCP, false, [&](const Tracked& t) {
    auto times = asked.find(machine_of(t));
    return t.established && times != asked.end() &&
           (times->second == 0 || t.mark == kPromptedMark || t.mark == kAskedMark);
  });
  if (!open) return open.error();
  for (const Tracked& connection : *open) {
    Status status;
    if (connection.mark == kDeadMark) {
      // It was reset before. Older kernels don't notice that, and would keep the entry for days.
      status = prompt(tracker, connection, kDeadMark);
      (void)tracker.change(connection, std::nullopt);
    } else if (asked.at(machine_of(connection)) < kQuestions) {
      status = prompt(tracker, connection, kPromptedMark);
    } else if (connection.mark == kAskedMark) {
      status = prompt(tracker, connection, kDeadMark);
    }
    if (!status) return status;
  }
  return {};
}

}  // namespace

Result<int> end_stale_flows(const std::vector<Frontend>& frontends) {
  StaleFlows stale(frontends, own_addresses());
  bool tcp = !frontends.empty() && frontends.front().protocol == "tcp";
  Tracker tracker;
  auto found = tracker.list(tcp ? IPPROTO_TCP : IPPROTO_UDP, tcp, [&](const Tracked& t) {
    return stale.contains(t.flow) && !(tcp && t.answered);
  });
  if (!found) return found.error();
  int removed = 0;
  for (const Tracked& entry : *found) {
    auto existed = tracker.change(entry, std::nullopt);
    if (!existed) return existed.error();
    removed += *existed;
  }
  return removed;
}

Status reset_clients_of(const std::set<ip::Address>& servers) {
  Tracker tracker;
  auto open = tracker.list(IPPROTO_TCP, false, [&](const Tracked& t) {
    return (t.established || t.mark == kDeadMark) && servers.contains(t.flow.served_by.address);
  });
  if (!open) return open.error();
  for (const Tracked& connection : *open) {
    if (Status s = prompt(tracker, connection, kDeadMark); !s) return s;
  }
  return {};
}

void ConnectionCheck::begin(const std::set<ip::Range>& machines) {
  for (const ip::Range& machine : machines) asked_[machine] = 0;
  if (!running_) next_round();
}

void ConnectionCheck::next_round() {
  running_ = !asked_.empty();
  if (!running_) return;
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      "conntrack", [result, asked = asked_] { *result = ask_servers(asked); },
      lifetime_.bind([this, result] {
        if (!*result) ports_.log.warn(result->error().message);
        timer_ = ports_.clock.after(kQuestionPause, [this] { next_round(); });
      }));
  for (auto& [machine, times] : asked_) ++times;
  std::erase_if(asked_, [](const auto& one) { return one.second > kQuestions; });
}

}  // namespace kubus::proxy
