// Makes the kernel end a connection to another machine that has been silent for a few seconds.
//
// TCP doubles its wait after each lost retransmission, so a connection that outlives a cut stays
// silent for up to the cut's length again. A new connection works at once. Unlike pings of NATS,
// the kernel's probes cost the server nothing, and don't wait behind large messages.
#pragma once

#include <arpa/inet.h>
#include <nats/nats.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <utility>

namespace kubus::bus {

// Returns the address and port that `get` (getsockname or getpeername) reports, or port 0.
inline std::pair<std::string, int> socket_end(int descriptor, decltype(&::getsockname) get) {
  sockaddr_in6 v6{};
  socklen_t size = sizeof v6;
  if (get(descriptor, reinterpret_cast<sockaddr*>(&v6), &size) != 0) return {};
  const void* address = &v6.sin6_addr;
  if (v6.sin6_family == AF_INET) address = &v6.sin6_flowinfo;  // the place of sin_addr
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (::inet_ntop(v6.sin6_family, address, text.data(), text.size()) == nullptr) return {};
  return {text.data(), ntohs(v6.sin6_port)};
}

inline void end_when_silent(natsConnection* connection) {
  // Probes go out after 1 and 2 s. If one gets through, the cut was shorter than 2 s, and the
  // server's retransmission follows 3 s after the loss.
  constexpr int kOn = 1, kProbeSeconds = 1, kSilentMs = 2500;
  char* address = nullptr;
  int port = 0;
  if (natsConnection_GetLocalIPAndPort(connection, &address, &port) != NATS_OK) return;
  const std::pair<std::string, int> own{address, port};
  std::free(address);
  if (own.first.starts_with("127.")) return;
  // libnats doesn't expose the socket of a connection with TLS.
  std::error_code error;
  for (std::filesystem::directory_iterator at("/proc/self/fd", error), end; !error && at != end;
       at.increment(error)) {
    int descriptor = static_cast<int>(std::strtol(at->path().filename().c_str(), nullptr, 10));
    if (socket_end(descriptor, ::getsockname) != own) continue;
    if (socket_end(descriptor, ::getpeername).first == own.first) continue;
    ::setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, &kProbeSeconds, sizeof(int));
    ::setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, &kProbeSeconds, sizeof(int));
    ::setsockopt(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &kSilentMs, sizeof(int));
    ::setsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &kOn, sizeof(int));
  }
}

}  // namespace kubus::bus
