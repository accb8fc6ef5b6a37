#include "services/common/host/interface/machines.h"

#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/ip/tcp.hpp>
#include <cerrno>
#include <memory>

#include "schemas/lib/base/range_list.h"

namespace kubus::agents {
namespace {

boost::asio::ip::tcp::endpoint socket_address_of(const ip::Address& address, uint16_t port) {
  return {boost::asio::ip::make_address(ip::text_of(address)), port};
}

int add_node_range(nl_msg* message, void* ranges) {
  const auto* route = static_cast<const rtmsg*>(nlmsg_data(nlmsg_hdr(message)));
  nlattr* to = nlmsg_find_attr(nlmsg_hdr(message), sizeof(rtmsg), RTA_DST);
  if (route->rtm_protocol != kRoutesOfNodes || to == nullptr) return NL_OK;
  ip::Address first = ip::from_bytes(nla_data(to), static_cast<size_t>(nla_len(to)));
  if (route->rtm_dst_len == ip::node_bits(first.family))
    static_cast<std::set<ip::Range>*>(ranges)->insert(ip::network_of(first, route->rtm_dst_len));
  return NL_OK;
}

ProbeAnswer answer_of(int error) {
  switch (error) {
    case 0:
    case ECONNREFUSED:
    case ECONNRESET:
      return ProbeAnswer::kPresent;
    case EHOSTUNREACH:
    case EINPROGRESS:
    case ENETUNREACH:
      return ProbeAnswer::kNone;
    default:
      return ProbeAnswer::kNotSent;
  }
}

}  // namespace

std::set<ip::Range> routed_node_ranges() {
  std::set<ip::Range> out;
  std::unique_ptr<nl_sock, void (*)(nl_sock*)> socket(nl_socket_alloc(), nl_socket_free);
  nl_socket_modify_cb(socket.get(), NL_CB_VALID, NL_CB_CUSTOM, add_node_range, &out);
  rtmsg all{};
  if (nl_connect(socket.get(), NETLINK_ROUTE) >= 0 &&
      nl_send_simple(socket.get(), RTM_GETROUTE, NLM_F_DUMP, &all, sizeof all) >= 0)
    nl_recvmsgs_default(socket.get());
  return out;
}

std::map<ip::Address, ProbeAnswer> probe(const std::set<ip::Address>& addresses,
                                         std::chrono::milliseconds timeout) {
  std::map<ip::Address, ProbeAnswer> out;
  std::map<int, ip::Address> waiting;  // by socket
  for (const ip::Address& address : addresses) {
    auto to = socket_address_of(address, kProbePort);
    int fd = ::socket(to.protocol().family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = ::connect(fd, to.data(), static_cast<socklen_t>(to.size())) == 0 ? 0 : errno;
    out[address] = answer_of(error);
    if (error == EINPROGRESS) {
      waiting[fd] = address;
    } else if (fd >= 0) {
      ::close(fd);
    }
  }
  // Each answer begins the timeout again, so a machine is never given less.
  for (bool answered = true; answered && !waiting.empty();) {
    std::vector<pollfd> sockets;
    for (const auto& [fd, address] : waiting) sockets.push_back({fd, POLLOUT, 0});
    int ready = ::poll(sockets.data(), sockets.size(), static_cast<int>(timeout.count()));
    answered = ready > 0 || (ready < 0 && errno == EINTR);
    for (const pollfd& one : sockets) {
      if (one.revents == 0) continue;
      int error = 0;
      socklen_t size = sizeof error;
      ::getsockopt(one.fd, SOL_SOCKET, SO_ERROR, &error, &size);
      out[waiting.extract(one.fd).mapped()] = answer_of(error);
      ::close(one.fd);
    }
  }
  for (const auto& [fd, address] : waiting) ::close(fd);
  return out;
}

void send_segment(const ip::Address& from, const ip::Address& to,
                  const std::vector<uint8_t>& segment) {
  auto source = socket_address_of(from, 0), target = socket_address_of(to, 0);
  int fd = ::socket(source.protocol().family(), SOCK_RAW | SOCK_CLOEXEC, IPPROTO_TCP), on = 1;
  if (fd < 0) return;
  if (from.family == ip::Family::kV6) {
    ::setsockopt(fd, SOL_IPV6, IPV6_TRANSPARENT, &on, sizeof on);
  } else {
    ::setsockopt(fd, SOL_IP, IP_TRANSPARENT, &on, sizeof on);
  }
  if (::bind(fd, source.data(), static_cast<socklen_t>(source.size())) == 0) {
    ::sendto(fd, segment.data(), segment.size(), MSG_DONTWAIT, target.data(),
             static_cast<socklen_t>(target.size()));
  }
  ::close(fd);
}

}  // namespace kubus::agents
