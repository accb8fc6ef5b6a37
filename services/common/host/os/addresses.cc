#include "services/common/host/os/addresses.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "schemas/lib/base/strings.h"

namespace kubus {

uint16_t free_port(const std::string& address, uint16_t preferred) {
  for (uint16_t port : {preferred, uint16_t{0}}) {
    int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return 0;
    int on = 1;
    ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    sockaddr_in a{};
    a.sin_family = AF_INET;
    a.sin_port = htons(port);
    inet_pton(AF_INET, address.c_str(), &a.sin_addr);
    socklen_t size = sizeof a;
    bool bound = ::bind(fd, reinterpret_cast<sockaddr*>(&a), size) == 0 &&
                 ::getsockname(fd, reinterpret_cast<sockaddr*>(&a), &size) == 0;
    ::close(fd);
    if (bound) return ntohs(a.sin_port);
  }
  return 0;
}

uint16_t free_port(const std::string& a, const std::string& b, uint16_t preferred) {
  constexpr int kTries = 16;
  for (int i = 0; i < kTries; ++i) {
    uint16_t port = free_port(a, i == 0 ? preferred : uint16_t{0});
    if (port == 0 || a == b || free_port(b, port) == port) return port;
  }
  return 0;
}

bool is_free_udp_port(uint16_t port) {
  sockaddr_in any{};
  any.sin_family = AF_INET;
  any.sin_port = htons(port);
  int fd = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  bool free = fd >= 0 && ::bind(fd, reinterpret_cast<sockaddr*>(&any), sizeof any) == 0;
  ::close(fd);
  return free;
}

bool is_free_on_ipv6(uint16_t port) {
  int fd = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  int on = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
  sockaddr_in6 any{};
  any.sin6_family = AF_INET6;
  any.sin6_port = htons(port);
  bool bound = ::bind(fd, reinterpret_cast<sockaddr*>(&any), sizeof any) == 0;
  ::close(fd);
  return bound;
}

bool listens(const std::string& address, uint16_t port) {
  int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  sockaddr_in a{};
  a.sin_family = AF_INET;
  a.sin_port = htons(port);
  inet_pton(AF_INET, address.c_str(), &a.sin_addr);
  bool yes = ::connect(fd, reinterpret_cast<sockaddr*>(&a), sizeof a) == 0;
  ::close(fd);
  return yes;
}

std::string address_towards(const std::string& other) {
  // Connecting a datagram socket sends nothing; it only looks up the route.
  int fd = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return "";
  sockaddr_in a{};
  a.sin_family = AF_INET;
  a.sin_port = htons(9);
  inet_pton(AF_INET, other.c_str(), &a.sin_addr);
  socklen_t size = sizeof a;
  bool routed = ::connect(fd, reinterpret_cast<sockaddr*>(&a), size) == 0 &&
                ::getsockname(fd, reinterpret_cast<sockaddr*>(&a), &size) == 0;
  ::close(fd);
  char text[INET_ADDRSTRLEN] = "";
  if (routed) inet_ntop(AF_INET, &a.sin_addr, text, sizeof text);
  return text;
}

std::string primary_address() {
  return address_towards("192.0.2.1");
}

std::string host_name() {
  char name[256] = "node";
  ::gethostname(name, sizeof name - 1);
  return to_lower(name);
}

}  // namespace kubus
