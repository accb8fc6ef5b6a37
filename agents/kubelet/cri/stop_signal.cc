#include "agents/kubelet/cri/stop_signal.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/json/parse.hpp>
#include <charconv>
#include <csignal>
#include <cstring>
#include <memory>

#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

// Older names of the same signals.
constexpr std::pair<std::string_view, int> kOther[] = {
    {"CLD", SIGCHLD}, {"IOT", SIGABRT}, {"POLL", SIGIO}};

// "RTMIN+3", "RTMAX-2"
int real_time_signal(std::string_view name) {
  bool first = name.starts_with("RTMIN");
  if (!first && !name.starts_with("RTMAX")) return 0;
  int from = first ? SIGRTMIN : SIGRTMAX, offset = 0;
  name.remove_prefix(5);
  if (name.empty()) return from;
  if (name[0] != (first ? '+' : '-')) return 0;
  std::from_chars(name.data() + 1, name.data() + name.size(), offset);
  return first ? from + offset : from - offset;
}

bool belongs_to(int pid, const std::string& container) {
  std::string text = read_or_empty("/proc/" + std::to_string(pid) + "/cgroup");
  return text.find(container) != std::string::npos;
}

// Waits for the end of a process. Lives until `done` is called.
struct Wait : std::enable_shared_from_this<Wait> {
  Wait(asio::io_context& loop, int fd, std::function<void()> f)
      : process(loop, fd), timer(loop), done(std::move(f)) {}

  void start(std::chrono::seconds patience) {
    timer.expires_after(patience);
    timer.async_wait([self = shared_from_this()](error_code code) {
      if (!code) self->finish();
    });
    process.async_wait(asio::posix::descriptor_base::wait_read,
                       [self = shared_from_this()](error_code code) {
                         if (!code) self->finish();
                       });
  }
  void finish() {
    if (!done) return;
    error_code ignored;
    timer.cancel();
    process.cancel(ignored);
    std::exchange(done, nullptr)();
  }

  asio::posix::stream_descriptor process;
  asio::steady_timer timer;
  std::function<void()> done;
};

}  // namespace

int signal_number(std::string_view name) {
  if (!name.starts_with("SIG")) return 0;
  name.remove_prefix(3);
  for (int number = 1; number < SIGSYS + 1; ++number) {
    const char* known = ::sigabbrev_np(number);
    if (known && name == known) return number;
  }
  for (auto [other, number] : kOther) {
    if (name == other) return number;
  }
  return real_time_signal(name);
}

int pid_in(const std::string& info) {
  error_code code;
  boost::json::value parsed = boost::json::parse(info, code);
  const boost::json::value* pid = code ? nullptr : parsed.find_pointer("/pid", code);
  return pid && pid->is_int64() ? static_cast<int>(pid->get_int64()) : 0;
}

bool signal_process(asio::io_context& loop, int pid, const std::string& container, int signal,
                    std::chrono::seconds patience, std::function<void()> done) {
  if (pid <= 0 || signal <= 0) return false;
  auto fd = static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
  if (fd < 0) return false;
  auto wait = std::make_shared<Wait>(loop, fd, std::move(done));
  if (!belongs_to(pid, container) || ::syscall(SYS_pidfd_send_signal, fd, signal, nullptr, 0) != 0)
    return false;
  wait->start(patience);
  return true;
}

}  // namespace kubus::kubelet
