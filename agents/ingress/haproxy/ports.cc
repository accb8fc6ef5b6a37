#include "agents/ingress/haproxy/ports.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace kubus::ingress {
namespace {

// haproxy shares its ports with other sockets of the same user that allow it, as this one does.
bool is_usable(const std::string& address, uint16_t port) {
  addrinfo hints{}, *at = nullptr;
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &at) != 0) return false;
  int fd = ::socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int on = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  ::setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on);
  if (at->ai_family == AF_INET6) ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
  bool usable = ::bind(fd, at->ai_addr, at->ai_addrlen) == 0;
  ::freeaddrinfo(at);
  ::close(fd);
  return usable;
}

}  // namespace

std::set<uint16_t> busy_ports(const std::string& address, const std::set<uint16_t>& ports) {
  std::set<uint16_t> out;
  for (uint16_t port : ports) {
    if (!is_usable(address, port)) out.insert(port);
  }
  return out;
}

}  // namespace kubus::ingress
