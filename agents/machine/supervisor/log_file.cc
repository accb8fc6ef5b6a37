#include "agents/machine/supervisor/log_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

#include "services/common/host/os/files.h"

namespace kubus::machine {

LogFile::LogFile(std::string path, LogLimits limits) : path_(std::move(path)), limits_(limits) {}

LogFile::~LogFile() {
  if (fd_ >= 0) ::close(fd_);
}

void LogFile::write(std::string_view bytes) {
  constexpr int64_t kMaxLineBytes = 1 << 20;
  if (bytes.empty() || !open()) return;
  bool ends_line = bytes.back() == '\n';
  size_t line_end = in_line_ ? bytes.find('\n') + 1 : 0;  // 0 also if the line continues
  if (!in_line_ || line_end > 0) {
    append(bytes.substr(0, line_end));
    bytes.remove_prefix(line_end);
    if (!bytes.empty() && rotate_log(path_, limits_)) open();
  } else if (rotate_log(path_, {limits_.max_bytes + kMaxLineBytes, limits_.files})) {
    open();
  }
  append(bytes);
  in_line_ = !ends_line;
}

// Also after somebody has removed or renamed the file.
bool LogFile::open() {
  struct stat named {
  }, opened{};
  if (fd_ >= 0 && ::stat(path_.c_str(), &named) == 0 && ::fstat(fd_, &opened) == 0 &&
      named.st_ino == opened.st_ino && named.st_dev == opened.st_dev)
    return true;
  int fd = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
  if (fd < 0) return fd_ >= 0;
  if (fd_ >= 0) ::close(fd_);
  fd_ = fd;
  return true;
}

void LogFile::append(std::string_view bytes) {
  write_all(fd_, bytes);
}

void print_to(const std::string& path) {
  int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
  if (fd < 0) return;
  ::dup2(fd, STDOUT_FILENO);
  ::dup2(fd, STDERR_FILENO);
  ::close(fd);
}

bool rotate_log(const std::string& path, const LogLimits& limits) {
  struct stat now {};
  if (::stat(path.c_str(), &now) != 0 || now.st_size < limits.max_bytes) return false;
  auto name = [&](int i) { return i == 0 ? path : path + "." + std::to_string(i); };
  for (int i = limits.files - 1; i > 0; --i) ::rename(name(i - 1).c_str(), name(i).c_str());
  return true;
}

}  // namespace kubus::machine
