#include "agents/machine/state/claims.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "agents/machine/state/ranges.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

constexpr std::string_view kPrefix = "kubus ", kRange = "kubus range ";
constexpr int kFirstInherited = 3, kBacklog = 128;

struct AbstractName {
  explicit AbstractName(const std::string& resource) {
    std::string name = std::string(kPrefix) + resource;
    address.sun_family = AF_UNIX;
    size_t length = std::min(name.size(), sizeof address.sun_path - 1);
    std::memcpy(address.sun_path + 1, name.data(), length);
    size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + length);
  }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&address); }

  sockaddr_un address{};
  socklen_t size = 0;
};

// The word after `option` in a process's command line.
std::string argument_of(pid_t pid, std::string_view option) {
  auto command = read_file("/proc/" + std::to_string(pid) + "/cmdline");
  if (!command) return "";
  std::string mark = std::string(1, '\0') + std::string(option) + '\0';
  size_t at = command->find(mark);
  return at == std::string::npos ? "" : std::string(command->c_str() + at + mark.size());
}

}  // namespace

Claims::~Claims() {
  for (const auto& [resource, socket] : sockets_) ::close(socket);
}

bool Claims::take(const std::string& resource) {
  if (sockets_.contains(resource)) return true;
  AbstractName name(resource);
  int fd = ::socket(AF_UNIX, SOCK_STREAM, 0);  // inherited over exec, on purpose
  if (fd < 0) return false;
  if (::bind(fd, name.get(), name.size) != 0 || ::listen(fd, kBacklog) != 0) {
    ::close(fd);
    return false;
  }
  sockets_[resource] = fd;
  return true;
}

void Claims::drop(const std::string& resource) {
  auto held = sockets_.find(resource);
  if (held == sockets_.end()) return;
  ::close(held->second);
  sockets_.erase(held);
}

std::string port_claim(const std::string& address, uint16_t port) {
  return "port " + address + ":" + std::to_string(port);
}

std::string range_claim(const std::string& cidr) {
  return "range " + cidr;
}

std::vector<std::string> claimed_ranges(const std::string& cidr) {
  std::vector<std::string> out;
  for (const std::string& line : read_lines("/proc/net/unix")) {
    size_t at = line.find("@" + std::string(kRange));
    if (at == std::string::npos) continue;
    std::string range = line.substr(at + 1 + kRange.size());
    if (overlap(range.substr(0, range.find(' ')), cidr)) out.push_back(range);
  }
  return out;
}

std::string holder_of(const std::string& resource) {
  AbstractName name(resource);
  int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  ucred holder{};
  socklen_t size = sizeof holder;
  bool held = fd >= 0 && ::connect(fd, name.get(), name.size) == 0 &&
              ::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &holder, &size) == 0;
  if (fd >= 0) ::close(fd);
  return held ? argument_of(holder.pid, "--state") : "";
}

std::vector<int> held_claims() {
  std::vector<int> out;
  std::error_code code;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", code)) {
    int fd = std::atoi(entry.path().filename().c_str());
    sockaddr_un name{};
    socklen_t size = sizeof name;
    if (fd < kFirstInherited || ::getsockname(fd, reinterpret_cast<sockaddr*>(&name), &size) != 0 ||
        name.sun_family != AF_UNIX || size <= offsetof(sockaddr_un, sun_path) + 1 ||
        std::string_view(name.sun_path + 1, kPrefix.size()) != kPrefix)
      continue;
    out.push_back(fd);
  }
  return out;
}

// The kernel reports the process that listened last.
void adopt_claims() {
  for (int fd : held_claims()) ::listen(fd, kBacklog);
}

}  // namespace kubus::machine
