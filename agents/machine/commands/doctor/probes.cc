#include "agents/machine/commands/doctor/probes.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <thread>

#include "services/common/host/interface/interfaces.h"
#include "services/common/kinds/calls/probe_ttl.h"

namespace kubus::machine::commands {
namespace {

// Runs `f` on a thread in that namespace, unless it can't be entered.
void in_network_namespace(const std::string& path, const std::function<void()>& f) {
  if (path.empty()) return f();
  int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  std::thread([&] {
    if (::setns(fd, CLONE_NEWNET) == 0) f();
  }).join();
  ::close(fd);
}

bool becomes_ready(int fd, int16_t event, std::chrono::milliseconds timeout) {
  pollfd ready{fd, event, 0};
  return ::poll(&ready, 1, static_cast<int>(timeout.count())) == 1;
}

// Returns 0 or an error number.
int connect_probe(int fd, const Probe& probe, std::chrono::milliseconds timeout) {
  sockaddr_un path{.sun_family = AF_UNIX, .sun_path = {}};
  probe.address.copy(path.sun_path, sizeof path.sun_path - 1);
  sockaddr_in host{
      .sin_family = AF_INET, .sin_port = htons(probe.port), .sin_addr = {}, .sin_zero = {}};
  bool is_host = ::inet_pton(AF_INET, probe.address.c_str(), &host.sin_addr) == 1;
  if ((is_host ? ::connect(fd, reinterpret_cast<sockaddr*>(&host), sizeof host)
               : ::connect(fd, reinterpret_cast<sockaddr*>(&path), sizeof path)) == 0)
    return 0;
  int error = errno;
  if (error != EINPROGRESS) return error;
  if (!becomes_ready(fd, POLLOUT, timeout)) return ETIMEDOUT;
  socklen_t size = sizeof error;
  ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

bool reaches(int fd, const Probe& probe, std::chrono::milliseconds timeout) {
  const int on = 1, off = 0;
  // The last packet of the handshake is held back, and close() sends a reset in its place.
  const linger reset{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof off);
  ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  // A firewall refuses with an ICMP message, which is queued as an error; a host, with a reset.
  ::setsockopt(fd, IPPROTO_IP, IP_RECVERR, &on, sizeof on);
  int error = connect_probe(fd, probe, timeout);
  msghdr icmp{};
  return error == 0 || (probe.kind == Probe::Kind::kHost && error == ECONNREFUSED &&
                        ::recvmsg(fd, &icmp, MSG_ERRQUEUE) < 0);
}

bool gets_answer(int fd, const Probe& probe, std::chrono::milliseconds timeout) {
  if (connect_probe(fd, probe, timeout) != 0) return false;
  int attempts = probe.kind == Probe::Kind::kDatagram ? 3 : 1;
  for (int i = 0; i < attempts; ++i) {
    ::send(fd, probe.request.data(), probe.request.size(), MSG_NOSIGNAL);
    std::array<char, 1024> answer{};
    if (becomes_ready(fd, POLLIN, timeout / attempts))
      return ::recv(fd, answer.data(), answer.size(), 0) > 0;
  }
  return false;
}

}  // namespace

ProbeResult run_probe(const Probe& probe, std::chrono::milliseconds timeout) {
  int fd = -1;
  in_network_namespace(probe.from, [&] {
    int type = probe.kind == Probe::Kind::kDatagram ? SOCK_DGRAM : SOCK_STREAM;
    fd = ::socket(probe.address.starts_with('/') ? AF_UNIX : AF_INET,
                  type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  });
  if (fd < 0) return ProbeResult::kNotTried;
  const int ttl = KUBUS_PROBE_TTL;
  if (!probe.from.empty()) ::setsockopt(fd, IPPROTO_IP, IP_TTL, &ttl, sizeof ttl);
  bool silent = probe.kind == Probe::Kind::kHost || probe.kind == Probe::Kind::kPort;
  bool passed = silent ? reaches(fd, probe, timeout) : gets_answer(fd, probe, timeout);
  ::close(fd);
  return passed ? ProbeResult::kPassed : ProbeResult::kFailed;
}

std::map<std::string, std::string> namespaces_in(const std::string& dir) {
  std::map<std::string, std::string> out;
  std::error_code code;
  for (const auto& entry : std::filesystem::directory_iterator(dir, code)) {
    in_network_namespace(entry.path(), [&] {
      for (const agents::InterfaceAddress& own : agents::interface_addresses()) {
        if (own.address.family == ip::Family::kV4) out[ip::text_of(own.address)] = entry.path();
      }
    });
  }
  return out;
}

}  // namespace kubus::machine::commands
