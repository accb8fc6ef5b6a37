#include "services/common/host/node/stop_request.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>

namespace kubus {
namespace {

constexpr const char* kStopRequestFile = "/stop-request";
constexpr const char* kStopAnswerFile = "/stop-answer";

// Overwrites the file in place with a text of fixed size, so it needs no new block.
bool write_stop_number(const std::string& path, std::optional<int64_t> number) {
  constexpr size_t kSize = 24;
  std::string text = number ? std::to_string(*number) : "";
  text.resize(kSize, '\n');
  int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return false;
  bool written = ::write(fd, text.data(), kSize) == kSize;
  ::close(fd);
  return written;
}

std::optional<int64_t> read_stop_number(const std::string& path) {
  int64_t number = 0;
  if (std::ifstream(path) >> number) return number;
  return std::nullopt;
}

}  // namespace

StopRequest::~StopRequest() {
  if (fd_ < 0) return;
  write_stop_number(dir_ + kStopRequestFile, std::nullopt);
  ::close(fd_);
}

Status StopRequest::send(int64_t seconds) {
  std::string path = dir_ + kStopRequestFile;
  fd_ = ::open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd_ >= 0 && ::flock(fd_, LOCK_EX) == 0 &&
      write_stop_number(dir_ + kStopAnswerFile, std::nullopt) && write_stop_number(path, seconds))
    return {};
  return Error(Code::kInternal, "cannot write " + path + ": " + std::strerror(errno));
}

std::optional<int64_t> StopRequest::answer() const {
  return read_stop_number(dir_ + kStopAnswerFile);
}

std::optional<int64_t> read_stop_request(const std::string& kubelet_dir) {
  std::string path = kubelet_dir + kStopRequestFile;
  int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return std::nullopt;
  bool held = ::flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::close(fd);
  return held ? read_stop_number(path) : std::nullopt;
}

void await_stop_request(const std::string& kubelet_dir) {
  int fd = ::open((kubelet_dir + kStopRequestFile).c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  ::flock(fd, LOCK_SH);
  ::close(fd);
}

void answer_stop_request(const std::string& kubelet_dir, int64_t running_pods) {
  write_stop_number(kubelet_dir + kStopAnswerFile, running_pods);
}

}  // namespace kubus
