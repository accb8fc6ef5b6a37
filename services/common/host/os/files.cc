#include "services/common/host/os/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

namespace kubus {
namespace {

std::string parent_of(std::string path) {
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Status sync_opened(const std::string& path, int flags) {
  int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | flags);
  if (fd < 0) return errno_error("opening " + path, Code::kUnavailable);
  Status out = ::fsync(fd) == 0 ? Status() : errno_error("syncing " + path, Code::kUnavailable);
  ::close(fd);
  return out;
}

}  // namespace

Error errno_error(const std::string& what, Code code) {
  return Error(code, what + ": " + std::strerror(errno));
}

Result<std::string> read_file(const std::string& path, Code code) {
  std::ifstream in(path, std::ios::binary);
  if (!in) return errno_error("cannot read " + path, code);
  std::ostringstream out;
  out << in.rdbuf();
  if (in.bad()) return errno_error("cannot read " + path, code);
  return std::move(out).str();
}

std::string read_or_empty(const std::string& path) {
  auto text = read_file(path);
  return text ? *std::move(text) : std::string();
}

std::vector<std::string> read_lines(const std::string& path) {
  std::vector<std::string> out;
  std::ifstream in(path);
  for (std::string line; std::getline(in, line);) out.push_back(line);
  return out;
}

bool write_all(int fd, std::string_view content) {
  while (!content.empty()) {
    ssize_t n = ::write(fd, content.data(), content.size());
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return false;
    content.remove_prefix(static_cast<size_t>(n));
  }
  return true;
}

Status write_in_place(const std::string& path, std::string_view content, WriteMode how) {
  int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, how.mode);
  if (fd < 0) return errno_error("cannot write " + path);
  bool ok = (!how.exact || ::fchmod(fd, static_cast<mode_t>(how.mode)) == 0) &&
            write_all(fd, content) && (!how.sync || ::fsync(fd) == 0);
  Status out = ok ? Status() : errno_error("cannot write " + path);
  if (::close(fd) != 0 && ok) return errno_error("cannot write " + path);
  return out;
}

Status write_atomically(const std::string& path, std::string_view content, WriteMode how,
                        const char* suffix) {
  std::string part = path + suffix;
  if (Status s = write_in_place(part, content, how); !s) return s;
  if (::rename(part.c_str(), path.c_str()) != 0) return errno_error("cannot write " + path);
  return {};
}

Status write_file(const std::string& path, std::string_view content, int mode) {
  return write_atomically(path, content, {.mode = mode, .exact = true, .sync = true});
}

Status make_directories(const std::string& path, int mode) {
  std::error_code code;
  std::filesystem::create_directories(path, code);
  if (code) return Error(Code::kInternal, "cannot create " + path + ": " + code.message());
  if (::chmod(path.c_str(), static_cast<mode_t>(mode)) != 0)
    return errno_error("cannot set the mode of " + path);
  return {};
}

bool exists(const std::string& path) {
  return ::access(path.c_str(), F_OK) == 0;
}

Status sync_directory(const std::string& path) {
  return sync_opened(path, O_DIRECTORY);
}

Status sync_file(const std::string& path) {
  return sync_opened(path, 0);
}

Status make_durable_directory(const std::string& path) {
  if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST)
    return errno_error("making " + path, Code::kUnavailable);
  // Also if it existed: its creator may not have synced the parent.
  return sync_directory(parent_of(path));
}

}  // namespace kubus
