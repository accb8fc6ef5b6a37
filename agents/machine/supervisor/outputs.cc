#include "agents/machine/supervisor/outputs.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <utility>

namespace kubus::machine {
namespace {

constexpr size_t kPipeBytes = 64 << 10;  // the kernel's default capacity

}  // namespace

Outputs::Outputs(std::string directory, LogLimits limits)
    : directory_(std::move(directory)), limits_(limits) {}

Outputs::~Outputs() {
  for (const Pipe& p : pipes_) ::close(p.fd);
}

int Outputs::open(const std::string& name) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return -1;
  ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
  auto log = logs_.try_emplace(name, directory_ + "/" + name + ".log", limits_).first;
  pipes_.push_back({ends[0], &log->second});
  return ends[1];
}

void Outputs::copy_until(int fd, int timeout_ms) {
  using Clock = std::chrono::steady_clock;
  auto end = Clock::now() + std::chrono::milliseconds(timeout_ms);
  for (;;) {
    std::vector<pollfd> all{{fd, POLLIN, 0}};
    for (const Pipe& p : pipes_) all.push_back({p.fd, POLLIN, 0});
    auto left = std::chrono::ceil<std::chrono::milliseconds>(end - Clock::now()).count();
    int ready = ::poll(all.data(), all.size(), static_cast<int>(left > 0 ? left : 0));
    if (ready == 0 || (ready < 0 && errno != EINTR)) return;
    if (ready > 0) {
      size_t i = 0;
      std::erase_if(pipes_, [&](const Pipe& p) { return all[++i].revents != 0 && !copy(p); });
    }
    if (all[0].revents != 0) return;
  }
}

void Outputs::copy_rest() {
  std::erase_if(pipes_, [](const Pipe& p) { return !copy(p); });
}

// Reads a pipe once. Returns false, and has closed it, if nobody can write to it any more.
bool Outputs::copy(const Pipe& pipe) {
  char buffer[kPipeBytes];
  ssize_t n = ::read(pipe.fd, buffer, sizeof buffer);
  if (n > 0) pipe.log->write({buffer, static_cast<size_t>(n)});
  if (n != 0) return true;
  ::close(pipe.fd);
  return false;
}

}  // namespace kubus::machine
