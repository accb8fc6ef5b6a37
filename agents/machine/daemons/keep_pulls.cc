// The only way out of a trial. It listens on the trial's loopback interface, which Pods don't
// reach, and connects from the machine's network. Each connection gets a process.
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <array>
#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>

#include "agents/machine/daemons/daemons.h"
#include "agents/machine/state/trial.h"

namespace kubus::machine {
namespace {

using Tcp = boost::asio::ip::tcp;
using namespace std::string_view_literals;

// Answers the greeting of RFC 1928, and returns the host and port of the request; none: it is
// malformed.
std::pair<std::string, std::string> read_socks_request(Tcp::socket& client) {
  constexpr char kConnect = 1, kIpv4 = 1, kName = 3;
  constexpr size_t kIpv6Bytes = 16, kByteValues = 256;
  boost::system::error_code failed;
  auto take = [&](size_t size) {
    std::string bytes(size, '\0');
    if (!failed) boost::asio::read(client, boost::asio::buffer(bytes), failed);
    return bytes;
  };
  auto take_byte = [&]() -> size_t { return static_cast<uint8_t>(take(1)[0]); };
  take(1);            // the version
  take(take_byte());  // the ways to log in
  write_all(client.native_handle(), "\5\0"sv);
  std::string head = take(4), host;
  if (head[3] == kName) {
    host = take(take_byte());
  } else {
    std::array<char, INET6_ADDRSTRLEN> text{};
    bool is_ipv4 = head[3] == kIpv4;
    host = ::inet_ntop(is_ipv4 ? AF_INET : AF_INET6, take(is_ipv4 ? 4 : kIpv6Bytes).data(),
                       text.data(), text.size());
  }
  size_t port = take_byte() * kByteValues;
  port += take_byte();
  if (failed || head[1] != kConnect) return {};
  return {host, std::to_string(port)};
}

// Ends when either side closes.
void copy_both_ways(int one, int other) {
  constexpr size_t kBufferBytes = 65536;
  std::array<pollfd, 2> ends{{{one, POLLIN, 0}, {other, POLLIN, 0}}};
  std::string buffer(kBufferBytes, '\0');
  while (::poll(ends.data(), ends.size(), -1) > 0) {
    for (const pollfd& end : ends) {
      if (end.revents == 0) continue;
      ssize_t size = ::read(end.fd, buffer.data(), buffer.size());
      if (size <= 0 ||
          !write_all(end.fd == one ? other : one, {buffer.data(), static_cast<size_t>(size)}))
        return;
    }
  }
}

void relay_pull(int connection) {
  boost::asio::io_context loop;
  Tcp::socket client(loop, Tcp::v4(), connection), registry(loop);
  auto [host, port] = read_socks_request(client);
  if (host.empty()) return;
  boost::system::error_code failed;
  auto addresses = Tcp::resolver(loop).resolve(host, port, failed);
  if (!failed) boost::asio::connect(registry, addresses, failed);
  // The second byte is 0 for success, and 4 for "host unreachable".
  write_all(connection, failed ? "\5\4\0\1\0\0\0\0\0\0"sv : "\5\0\0\1\0\0\0\0\0\0"sv);
  if (!failed) copy_both_ways(connection, registry.native_handle());
}

}  // namespace

Status keep_pulls(const Layout& layout) {
  boost::asio::io_context loop;
  Tcp::acceptor listener(loop, {boost::asio::ip::address_v4::loopback(), kPullRelayPort});
  // The listener stays in the network in which it was made.
  int outside = ::open(TrialFiles(layout).outside().c_str(), O_RDONLY | O_CLOEXEC);
  if (outside < 0 || ::setns(outside, CLONE_NEWNET) != 0)
    return errno_error("cannot enter the machine's network");
  (void)::signal(SIGCHLD, SIG_IGN);
  for (;;) {
    int connection = ::accept(listener.native_handle(), nullptr, nullptr);
    if (connection < 0) return errno_error("cannot accept a connection");
    if (::fork() == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      relay_pull(connection);
      ::_exit(0);
    }
    ::close(connection);
  }
}

}  // namespace kubus::machine
