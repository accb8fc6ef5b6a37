#include "agents/ingress/haproxy/probes.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

namespace kubus::ingress {
namespace {

// The kernel delays the handshake's last packet, and close() sends a reset before it. So the
// application never gets the connection. Returns -1 if it can't be tried.
int begin_probe(const Endpoint& endpoint) {
  int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return fd;
  const int off = 0;
  const linger reset{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof off);
  ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(endpoint.port);
  ::inet_pton(AF_INET, endpoint.address.c_str(), &to.sin_addr);
  (void)::connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof to);
  return fd;
}

bool probe_was_answered(int fd) {
  int error = 0;
  socklen_t size = sizeof error;
  ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
  return error != EHOSTUNREACH && error != ENETUNREACH;
}

int begin_deadline(std::chrono::milliseconds time) {
  int fd = ::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  itimerspec when{};
  when.it_value = {.tv_sec = time.count() / 1000, .tv_nsec = time.count() % 1000 * 1'000'000};
  ::timerfd_settime(fd, 0, &when, nullptr);
  return fd;
}

}  // namespace

std::set<Endpoint> silent_among(const std::vector<Endpoint>& endpoints,
                                std::chrono::milliseconds time) {
  const int deadline = begin_deadline(time);
  if (deadline < 0) return {};
  std::set<Endpoint> silent;
  std::vector<pollfd> waits;
  for (const Endpoint& endpoint : endpoints) {
    waits.push_back({begin_probe(endpoint), POLLOUT, 0});
    if (waits.back().fd >= 0) silent.insert(endpoint);
  }
  waits.push_back({deadline, POLLIN, 0});
  for (size_t open = silent.size(); open > 0 && waits.back().revents == 0;) {
    if (::poll(waits.data(), waits.size(), -1) < 0) continue;
    for (size_t i = 0; i < endpoints.size(); ++i) {
      if (waits[i].revents == 0) continue;
      if (probe_was_answered(waits[i].fd)) silent.erase(endpoints[i]);
      ::close(std::exchange(waits[i].fd, -1));
      --open;
    }
  }
  for (const pollfd& wait : waits) {
    if (wait.fd >= 0) ::close(wait.fd);
  }
  return silent;
}

}  // namespace kubus::ingress
