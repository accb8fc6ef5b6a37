#include "services/common/host/node/stop_request.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>

namespace kubus {
namespace {

constexpr const char* kStopRequestFile = "/stop-request";
constexpr const char* kStopAnswerFile = "/stop-answer";
constexpr const char* kShutdownFile = "/shutdown";
// Each file has one number. A move puts this word before it, which hides it from 0.3.0.
constexpr const char* kMoveWord = "move ";

// Overwrites the file in place with a text of fixed size, so it needs no new block.
bool write_stop_text(const std::string& path, std::string text) {
  constexpr size_t kSize = 24;
  text.resize(kSize, '\n');
  int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return false;
  bool written = ::write(fd, text.data(), kSize) == kSize;
  ::close(fd);
  return written;
}

std::optional<int64_t> read_stop_number(const std::string& path, std::string_view prefix = "") {
  std::string line;
  std::getline(std::ifstream(path), line);
  int64_t number = 0;
  if (line.starts_with(prefix) && std::istringstream(line.substr(prefix.size())) >> number)
    return number;
  return std::nullopt;
}

std::optional<int64_t> read_held_request(const std::string& kubelet_dir, std::string_view prefix) {
  std::string path = kubelet_dir + kStopRequestFile;
  int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return std::nullopt;
  bool held = ::flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::close(fd);
  return held ? read_stop_number(path, prefix) : std::nullopt;
}

}  // namespace

StopRequest::~StopRequest() {
  if (fd_ < 0) return;
  write_stop_text(dir_ + kStopRequestFile, "");
  ::close(fd_);
}

Status StopRequest::send_move(int64_t seconds) {
  return send_text(kMoveWord + std::to_string(seconds));
}

Status StopRequest::send(int64_t seconds) {
  return send_text(std::to_string(seconds));
}

Status StopRequest::send_text(const std::string& text) {
  std::string path = dir_ + kStopRequestFile;
  if (fd_ < 0) fd_ = ::open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd_ >= 0 && ::flock(fd_, LOCK_EX) == 0 && write_stop_text(dir_ + kStopAnswerFile, "") &&
      write_stop_text(path, text))
    return {};
  return Error(Code::kInternal, "cannot write " + path + ": " + std::strerror(errno));
}

MoveProgress StopRequest::progress() const {
  return static_cast<MoveProgress>(read_stop_number(dir_ + kStopAnswerFile, kMoveWord).value_or(0));
}

std::optional<int64_t> StopRequest::answer() const {
  return read_stop_number(dir_ + kStopAnswerFile);
}

std::optional<int64_t> read_stop_request(const std::string& kubelet_dir) {
  return read_held_request(kubelet_dir, "");
}

std::optional<int64_t> read_move_request(const std::string& kubelet_dir) {
  return read_held_request(kubelet_dir, kMoveWord);
}

void await_stop_request(const std::string& kubelet_dir) {
  int fd = ::open((kubelet_dir + kStopRequestFile).c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  ::flock(fd, LOCK_SH);
  ::close(fd);
}

void note_shutdown(const std::string& kubelet_dir, int64_t unix_seconds) {
  write_stop_text(kubelet_dir + kShutdownFile, std::to_string(unix_seconds));
}

std::optional<int64_t> take_shutdown_note(const std::string& kubelet_dir) {
  const std::optional<int64_t> out = read_stop_number(kubelet_dir + kShutdownFile);
  ::unlink((kubelet_dir + kShutdownFile).c_str());
  return out;
}

void answer_stop_request(const std::string& kubelet_dir, int64_t running_pods) {
  write_stop_text(kubelet_dir + kStopAnswerFile, std::to_string(running_pods));
}

void answer_move_request(const std::string& kubelet_dir, MoveProgress progress) {
  write_stop_text(kubelet_dir + kStopAnswerFile,
                  kMoveWord + std::to_string(static_cast<int>(progress)));
}

}  // namespace kubus
