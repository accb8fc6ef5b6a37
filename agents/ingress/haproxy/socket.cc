#include "agents/ingress/haproxy/socket.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "agents/ingress/config/files.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/os/files.h"

namespace kubus::ingress {
namespace {

constexpr timeval kTimeout{.tv_sec = 5, .tv_usec = 0};

class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  Descriptor(const Descriptor&) = delete;
  int get() const { return fd_; }

 private:
  int fd_;
};

// Paths of sockets are short: the directory's is replaced by its descriptor.
bool connect_to(int fd, const std::string& directory, const std::string& socket,
                decltype(::connect) attach = ::connect) {
  Descriptor folder(::open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  std::string path = "/proc/self/fd/" + std::to_string(folder.get()) + "/" + socket;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, path.c_str(), std::min(path.size(), sizeof address.sun_path - 1));
  ::setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &kTimeout, sizeof kTimeout);
  ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &kTimeout, sizeof kTimeout);
  return folder.get() >= 0 &&
         attach(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
}

}  // namespace

Result<std::string> ask(const std::string& directory, const std::string& socket,
                        const std::string& commands) {
  auto failed = [&] {
    return Error(Code::kUnavailable,
                 "haproxy's socket " + directory + "/" + socket + ": " + std::strerror(errno));
  };
  Descriptor connection(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!connect_to(connection.get(), directory, socket)) return failed();
  std::string line = commands + "\n";
  for (size_t sent = 0; sent < line.size();) {
    ssize_t n = ::send(connection.get(), line.data() + sent, line.size() - sent, MSG_NOSIGNAL);
    if (n < 0) return failed();
    sent += static_cast<size_t>(n);
  }
  ::shutdown(connection.get(), SHUT_WR);
  std::string out;
  std::array<char, 16384> room;
  ssize_t n = 0;
  while ((n = ::recv(connection.get(), room.data(), room.size(), 0)) > 0)
    out.append(room.data(), static_cast<size_t>(n));
  if (n < 0) return failed();
  return out;
}

Result<int> get_variable(const std::string& directory, const std::string& name) {
  auto answer = ask(directory, kAdminSocket, "experimental-mode on;get var " + name);
  if (!answer) return answer.error();
  // "proc.leaving: type=sint value=<7>"
  const size_t value = answer->find('<');
  return value == answer->npos ? 0 : leading_integer<int>(answer->substr(value + 1));
}

Status set_variable(const std::string& directory, const std::string& name, int value) {
  auto answer = ask(directory, kAdminSocket,
                    "experimental-mode on;set var " + name + " int(" + std::to_string(value) + ")");
  return answer ? Status() : answer.error();
}

Result<int> listen_at(const std::string& directory, const std::string& socket) {
  std::string path = directory + "/" + socket;
  ::unlink(path.c_str());
  int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (connect_to(fd, directory, socket, ::bind) && ::chmod(path.c_str(), 0666) == 0 &&
      ::listen(fd, SOMAXCONN) == 0)
    return fd;
  Descriptor failed(fd);
  return errno_error("can't listen on " + path);
}

Result<int> connect_at(const std::string& directory, const std::string& socket) {
  int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (connect_to(fd, directory, socket)) return fd;
  Descriptor unused(fd);
  return Error(Code::kUnavailable, directory + "/" + socket + ": " + std::strerror(errno));
}

int listener_of(const std::string& directory, const std::string& socket) {
  Descriptor connection(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  ucred listener{};
  socklen_t size = sizeof listener;
  bool known = connect_to(connection.get(), directory, socket) &&
               ::getsockopt(connection.get(), SOL_SOCKET, SO_PEERCRED, &listener, &size) == 0;
  return known ? listener.pid : 0;
}

}  // namespace kubus::ingress
