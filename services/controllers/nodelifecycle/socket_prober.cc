#include "services/controllers/nodelifecycle/socket_prober.h"

#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <cerrno>
#include <vector>

namespace kubus::controllers::nodelifecycle {
namespace {

constexpr int kProbeSocketFlags = SOCK_NONBLOCK | SOCK_CLOEXEC;

class SocketProbe : public Probe {
 public:
  explicit SocketProbe(const ProbeTarget& target) {
    boost::system::error_code invalid;
    peer_ = {boost::asio::ip::make_address(target.address, invalid), target.port};
    if (invalid) early_ = ProbeResult::kNotSent;
  }
  SocketProbe(const SocketProbe&) = delete;
  SocketProbe& operator=(const SocketProbe&) = delete;
  ~SocketProbe() override {
    for (const pollfd& connection : connections_) ::close(connection.fd);
    if (ping_ >= 0) ::close(ping_);
  }

  void send() override {
    if (early_ != ProbeResult::kNothing) return;
    begin_connection();
    if (ping_ < 0) open_ping();
    if (ping_ >= 0) send_ping();
  }

  ProbeResult result() override {
    if (early_ != ProbeResult::kNothing) return early_;
    if (::poll(connections_.data(), connections_.size(), 0) < 0) return ProbeResult::kNotSent;
    for (const pollfd& connection : connections_) {
      if (connection.revents == POLLOUT) return ProbeResult::kPortOpen;
      int error = 0;
      socklen_t size = sizeof error;
      ::getsockopt(connection.fd, SOL_SOCKET, SO_ERROR, &error, &size);
      if (error == ECONNREFUSED) return ProbeResult::kPortClosed;
      if (error == ECONNRESET || error == EPIPE) return ProbeResult::kPortOpen;
    }
    return ping_ >= 0 && has_echo() ? ProbeResult::kEcho : ProbeResult::kNothing;
  }

 private:
  bool ipv6() const { return peer_.address().is_v6(); }
  int connect_to_peer(int fd) const {
    return ::connect(fd, peer_.data(), static_cast<socklen_t>(peer_.size()));
  }

  // The handshake's last packet is delayed, and close() sends a reset instead. So the kubelet sees
  // no connection, and none fills the backlog of a stopped one, after which its kernel is silent.
  void begin_connection() {
    int fd = ::socket(peer_.protocol().family(), SOCK_STREAM | kProbeSocketFlags, 0);
    if (fd < 0) {
      early_ = ProbeResult::kNotSent;
      return;
    }
    connections_.push_back({.fd = fd, .events = POLLOUT, .revents = 0});
    const int off = 0;
    const linger reset{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof off);
    ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    if (connect_to_peer(fd) == 0 || errno == EINPROGRESS || errno == EHOSTUNREACH) return;
    early_ = errno == ECONNREFUSED ? ProbeResult::kPortClosed : ProbeResult::kNotSent;
  }

  // The first kind of socket needs net.ipv4.ping_group_range, the second one root.
  void open_ping() {
    int family = peer_.protocol().family();
    int protocol = ipv6() ? int{IPPROTO_ICMPV6} : int{IPPROTO_ICMP};
    ping_ = ::socket(family, SOCK_DGRAM | kProbeSocketFlags, protocol);
    raw_ = ping_ < 0;
    if (raw_) ping_ = ::socket(family, SOCK_RAW | kProbeSocketFlags, protocol);
    // From now on it receives only what this machine sends.
    if (ping_ >= 0 && connect_to_peer(ping_) != 0) ::close(std::exchange(ping_, -1));
  }

  void send_ping() const {
    // Type, code, checksum, identifier, sequence number. For IPv6 the kernel writes the checksum.
    std::array<uint8_t, 8> request = {ICMP_ECHO, 0, 0xf7, 0xfe, 0, 1, 0, 0};
    if (ipv6()) request[0] = ICMP6_ECHO_REQUEST;
    ::send(ping_, request.data(), request.size(), 0);
  }

  bool has_echo() const {
    constexpr int kMaxPackets = 64;
    std::array<uint8_t, 64> packet{};  // the longest IPv4 header, and the type behind it
    for (int i = 0; i<kMaxPackets&& ::recv(ping_, packet.data(), packet.size(), 0)> 0; ++i) {
      size_t header = raw_ && !ipv6() ? size_t{4} * (packet[0] & 0xfU) : 0;
      if (packet.at(header) == (ipv6() ? ICMP6_ECHO_REPLY : ICMP_ECHOREPLY)) return true;
    }
    return false;
  }

  boost::asio::ip::tcp::endpoint peer_;
  ProbeResult early_ = ProbeResult::kNothing;  // known from sending
  std::vector<pollfd> connections_;
  int ping_ = -1;
  bool raw_ = false;
};

}  // namespace

std::unique_ptr<Probe> SocketProber::open(const ProbeTarget& target) {
  return std::make_unique<SocketProbe>(target);
}

}  // namespace kubus::controllers::nodelifecycle
