#include "agents/dns/net/shared_socket.h"

#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>

#include "schemas/lib/base/numbers.h"

namespace kubus::dns {
namespace {

int socket_option(int socket, int name) {
  int value = 0;
  socklen_t size = sizeof value;
  return ::getsockopt(socket, SOL_SOCKET, name, &value, &size) == 0 ? value : 0;
}

// A client's TCP connection has the same local address as the listener.
bool is_server_socket(int socket, int type, const boost::asio::ip::tcp::endpoint& at) {
  if (socket_option(socket, SO_TYPE) != type) return false;
  if (socket_option(socket, SO_DOMAIN) != at.protocol().family()) return false;
  if (type == SOCK_STREAM && socket_option(socket, SO_ACCEPTCONN) == 0) return false;
  boost::asio::ip::tcp::endpoint local;
  auto size = static_cast<socklen_t>(local.capacity());
  return ::getsockname(socket, local.data(), &size) == 0 && local == at;
}

}  // namespace

int copy_server_socket(pid_t process, int type, const boost::asio::ip::tcp::endpoint& at) {
  const int handle = static_cast<int>(::syscall(SYS_pidfd_open, process, 0));
  if (handle < 0) return -1;
  int found = -1;
  std::error_code code;
  std::filesystem::directory_iterator entry("/proc/" + std::to_string(process) + "/fd", code), end;
  for (; found < 0 && !code && entry != end; entry.increment(code)) {
    const int number = leading_integer<int>(entry->path().filename().string());
    const int copy = static_cast<int>(::syscall(SYS_pidfd_getfd, handle, number, 0));
    if (copy < 0) continue;
    if (is_server_socket(copy, type, at)) {
      found = copy;
    } else {
      ::close(copy);
    }
  }
  ::close(handle);
  return found;
}

}  // namespace kubus::dns
