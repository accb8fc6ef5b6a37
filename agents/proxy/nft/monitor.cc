#include "agents/proxy/nft/monitor.h"

#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>
#include <sys/socket.h>

#include <string_view>

namespace kubus::proxy {
namespace {

// A large transaction sends a notification for each element.
constexpr int kReceiveBuffer = 16 << 20;
// In all notifications of nftables the first attribute is the table's name.
constexpr int kTableName = NFTA_TABLE_NAME;

}  // namespace

struct TableMonitor::Impl {
  ~Impl() { nl_socket_free(socket); }

  static int on_message(nl_msg* message, void* self) {
    static_cast<Impl*>(self)->take(nlmsg_hdr(message));
    return NL_OK;
  }

  void take(nlmsghdr* header) {
    if (header->nlmsg_type >> 8 != NFNL_SUBSYS_NFTABLES) return;
    // The last notification of each transaction.
    if ((header->nlmsg_type & 0xff) == NFT_MSG_NEWGEN) {
      seen.transactions += touched;
      touched = false;
      return;
    }
    if (header->nlmsg_len < NLMSG_LENGTH(sizeof(nfgenmsg))) return;
    const auto* family = static_cast<const nfgenmsg*>(nlmsg_data(header));
    if (family->nfgen_family != AF_INET && family->nfgen_family != AF_INET6) return;
    nlattr* name = nlmsg_find_attr(header, sizeof(nfgenmsg), kTableName);
    if (!name || nla_len(name) <= 0) return;
    std::string_view text(static_cast<const char*>(nla_data(name)),
                          static_cast<size_t>(nla_len(name)));
    touched |= text.substr(0, text.find('\0')) == table;
  }

  std::string table;
  nl_sock* socket = nullptr;
  bool touched = false;
  Seen seen;
};

TableMonitor::TableMonitor(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
TableMonitor::~TableMonitor() = default;

Result<std::unique_ptr<TableMonitor>> TableMonitor::open(const std::string& table) {
  auto impl = std::make_unique<Impl>();
  impl->table = table;
  impl->socket = nl_socket_alloc();
  if (!impl->socket) return Error(Code::kInternal, "netlink: out of memory");
  nl_socket_disable_seq_check(impl->socket);
  nl_socket_modify_cb(impl->socket, NL_CB_VALID, NL_CB_CUSTOM, Impl::on_message, impl.get());
  int error = nl_connect(impl->socket, NETLINK_NETFILTER);
  if (error == 0) error = nl_socket_add_membership(impl->socket, NFNLGRP_NFTABLES);
  if (error == 0) error = nl_socket_set_nonblocking(impl->socket);
  if (error != 0)
    return Error(Code::kUnavailable,
                 std::string("cannot watch nftables for changes: ") + nl_geterror(error));
  // Without the privilege the default size stays; notifications may then be lost sooner.
  ::setsockopt(nl_socket_get_fd(impl->socket), SOL_SOCKET, SO_RCVBUFFORCE, &kReceiveBuffer,
               sizeof kReceiveBuffer);
  return std::unique_ptr<TableMonitor>(new TableMonitor(std::move(impl)));
}

int TableMonitor::descriptor() const {
  return nl_socket_get_fd(impl_->socket);
}

TableMonitor::Seen TableMonitor::read() {
  impl_->seen = {};
  while (true) {
    int error = nl_recvmsgs_default(impl_->socket);
    if (error == -NLE_AGAIN) break;
    // libnl's code for ENOBUFS. Anything else counts as a loss too, and ends the reading.
    if (error < 0) impl_->seen.overrun = true;
    if (error < 0 && error != -NLE_NOMEM) break;
  }
  return impl_->seen;
}

}  // namespace kubus::proxy
