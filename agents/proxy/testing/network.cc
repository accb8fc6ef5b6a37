#include "agents/proxy/testing/network.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>

namespace kubus::proxy::testing {
namespace {

constexpr int kPort = 8080;
constexpr int kTimeoutMs = 400;  // for the kernel to accept or refuse a connection

void require(bool condition, const std::string& what) {
  if (condition) return;
  std::fprintf(stderr, "test network: %s: errno %d\n", what.c_str(), errno);
  std::exit(1);
}

sockaddr_in socket_address(const std::string& address, int port) {
  sockaddr_in out{};
  out.sin_family = AF_INET;
  out.sin_port = htons(static_cast<uint16_t>(port));
  require(::inet_pton(AF_INET, address.c_str(), &out.sin_addr) == 1, address);
  return out;
}

std::string text_of(const sockaddr_in& from) {
  char text[INET_ADDRSTRLEN];
  return ::inet_ntop(AF_INET, &from.sin_addr, text, sizeof text);
}

int listen_on(int type) {
  int fd = ::socket(AF_INET, type, 0), on = 1;
  sockaddr_in any = socket_address("0.0.0.0", kPort);
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  require(::bind(fd, reinterpret_cast<sockaddr*>(&any), sizeof any) == 0, "bind");
  if (type == SOCK_STREAM) require(::listen(fd, 16) == 0, "listen");
  return fd;
}

// Waits for an answer on a connected socket.
std::string answer(int fd, int wait_ms) {
  pollfd ready{fd, POLLIN, 0};
  if (::poll(&ready, 1, wait_ms) != 1) return "timeout";
  char text[256];
  ssize_t n = ::recv(fd, text, sizeof text, 0);
  return n < 0 ? "refused" : std::string(text, static_cast<size_t>(n));
}

std::string ask_tcp(const sockaddr_in& to) {
  int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), error = 0;
  socklen_t size = sizeof error;
  std::string out;
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0) error = errno;
  if (error == EINPROGRESS) {
    pollfd ready{fd, POLLOUT, 0};
    error = ETIMEDOUT;
    if (::poll(&ready, 1, kTimeoutMs) == 1) ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
  }
  if (error == 0) out = answer(fd, kAnswerMs);
  ::close(fd);
  if (error == 0) return out;
  return error == ETIMEDOUT ? "timeout" : "refused";
}

void in_namespace(const Namespace* where, const std::function<void()>& f) {
  where ? where->in(f) : f();
}

}  // namespace

void run(const std::string& command) {
  require(std::system(command.c_str()) == 0, command);
}

Namespace::Namespace() {
  std::thread([this] {
    require(::unshare(CLONE_NEWNET) == 0, "unshare");
    fd_ = ::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    run("ip link set lo up");
  }).join();
}

Namespace::~Namespace() {
  ::close(fd_);
}

void Namespace::in(const std::function<void()>& f) const {
  std::thread([&] {
    require(::setns(fd_, CLONE_NEWNET) == 0, "setns");
    f();
  }).join();
}

void Namespace::connect(const std::string& interface, const std::string& near,
                        const std::string& far) {
  std::string place = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(fd_);
  run("ip link add " + interface + " type veth peer name eth0 netns " + place);
  run("ip address add " + near + "/24 dev " + interface + " && ip link set " + interface + " up");
  in([&] {
    run("ip address add " + far +
        "/24 dev eth0 && ip link set eth0 up && ip route add default via " + near);
    run(wait_for_link("eth0"));
  });
  run(wait_for_link(interface));
}

Server::Server(const Namespace* where, std::string name) : name_(std::move(name)) {
  in_namespace(where, [this] {
    tcp_ = listen_on(SOCK_STREAM);
    udp_ = listen_on(SOCK_DGRAM);
  });
  require(::pipe(stop_) == 0, "pipe");
  thread_ = std::thread([this] { serve(); });
}

Server::~Server() {
  ::close(stop_[1]);
  thread_.join();
  for (int fd : {tcp_, udp_, stop_[0]}) ::close(fd);
}

void Server::serve() {
  while (true) {
    pollfd ready[] = {{tcp_, POLLIN, 0}, {udp_, POLLIN, 0}, {stop_[0], POLLIN, 0}};
    ::poll(ready, 3, -1);
    if (ready[2].revents) return;
    sockaddr_in from{};
    socklen_t size = sizeof from;
    if (ready[0].revents) {
      int fd = ::accept(tcp_, reinterpret_cast<sockaddr*>(&from), &size);
      std::string text = name_ + " " + text_of(from);
      ::send(fd, text.data(), text.size(), MSG_NOSIGNAL);
      ::close(fd);
    }
    if (ready[1].revents) {
      char request[16];
      ::recvfrom(udp_, request, sizeof request, 0, reinterpret_cast<sockaddr*>(&from), &size);
      std::string text = name_ + " " + text_of(from);
      ::sendto(udp_, text.data(), text.size(), 0, reinterpret_cast<sockaddr*>(&from), size);
    }
  }
}

std::string ask(const Namespace* where, const std::string& address, int port) {
  std::string out;
  in_namespace(where, [&] { out = ask_tcp(socket_address(address, port)); });
  return out;
}

UdpClient::UdpClient(const Namespace* where, const std::string& address, int port) {
  in_namespace(where, [&] {
    sockaddr_in to = socket_address(address, port);
    fd_ = ::socket(AF_INET, SOCK_DGRAM, 0);
    require(::connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof to) == 0, "connect");
  });
}

UdpClient::~UdpClient() {
  ::close(fd_);
}

std::string UdpClient::ask(int wait_ms) {
  if (::send(fd_, "?", 1, 0) != 1) return "refused";
  return answer(fd_, wait_ms);
}

}  // namespace kubus::proxy::testing
