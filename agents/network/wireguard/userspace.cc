#include "agents/network/wireguard/userspace.h"

#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <string_view>
#include <vector>

#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::network {
namespace {

constexpr int kAnswerMs = 10'000, kStepMs = 10;

// Returns a connected socket, or -1.
int connect_unix(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0 || ::connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0)
    return fd;
  ::close(fd);
  return -1;
}

}  // namespace

// wireguard-go and wg agree on this place.
std::string WireguardGo::socket_path() const {
  return "/var/run/wireguard/" + device_ + ".sock";
}

Status WireguardGo::create_interface() const {
  int fd = ::open("/dev/net/tun", O_RDWR | O_CLOEXEC);
  if (fd < 0) return errno_error("the kernel lacks the module wireguard, and /dev/net/tun");
  ifreq request{};
  device_.copy(request.ifr_name, IFNAMSIZ - 1);
  request.ifr_flags = IFF_TUN;
  bool created = ::ioctl(fd, TUNSETIFF, &request) == 0 && ::ioctl(fd, TUNSETPERSIST, 1) == 0;
  Status out = created ? Status() : errno_error("cannot create the interface " + device_);
  ::close(fd);
  return out;
}

bool WireguardGo::answers() const {
  constexpr std::string_view kChangeNothing = "set=1\n\n";
  int fd = connect_unix(socket_path());
  if (fd < 0) return false;
  pollfd readable{fd, POLLIN, 0};
  char answer[64];
  int ready = 0;
  if (::send(fd, kChangeNothing.data(), kChangeNothing.size(), MSG_NOSIGNAL) > 0) {
    while ((ready = ::poll(&readable, 1, kAnswerMs)) < 0 && errno == EINTR) {
    }
  }
  bool answered = ready > 0 && ::recv(fd, answer, sizeof answer, 0) > 0;
  ::close(fd);
  return answered;
}

Result<bool> WireguardGo::ensure() {
  if (answers()) return false;
  stop();
  if (Status s = start(); !s) return s.error();
  for (int waited = 0; waited < kAnswerMs; waited += kStepMs) {
    if (answers()) return true;
    if (::waitpid(child_, nullptr, WNOHANG) != 0) {
      child_ = 0;
      break;
    }
    ::poll(nullptr, 0, kStepMs);
  }
  return Error(Code::kUnavailable,
               "wireguard-go doesn't start; `wireguard-go -f " + device_ + "` shows why");
}

// It gets no log: it would write a line every few seconds for each peer that is off.
Status WireguardGo::start() {
  std::vector<std::string> argv{find_program("wireguard-go"), "-f", device_};
  const std::vector<std::string> environment{"LOG_LEVEL=silent"};
  if (argv[0].empty()) {
    return Error(Code::kUnavailable,
                 "the kernel lacks the module wireguard, and wireguard-go is not installed");
  }
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  for (int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
  posix_spawn_file_actions_addclosefrom_np(&actions, 3);
  posix_spawn_file_actions_addchdir_np(&actions, "/");
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
  errno = ::posix_spawn(&child_, argv[0].c_str(), &actions, &attributes,
                        argument_pointers(argv).data(), argument_pointers(environment).data());
  Status out = errno == 0 ? Status() : errno_error("cannot start " + argv[0]);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (!out) child_ = 0;
  return out;
}

// The process that listens on the socket is this interface's, whoever has started it.
void WireguardGo::stop() {
  if (child_ != 0) {
    ::kill(child_, SIGKILL);
    ::waitpid(child_, nullptr, 0);
    child_ = 0;
  }
  if (int fd = connect_unix(socket_path()); fd >= 0) {
    ucred listener{};
    socklen_t size = sizeof listener;
    pollfd closed{fd, POLLIN, 0};
    if (::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &listener, &size) == 0 && listener.pid > 0 &&
        ::kill(listener.pid, SIGKILL) == 0)
      ::poll(&closed, 1, kAnswerMs);
    ::close(fd);
  }
  ::unlink(socket_path().c_str());
}

}  // namespace kubus::network
