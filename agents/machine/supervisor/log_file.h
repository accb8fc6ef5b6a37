// A log on disk that is rotated by size: store.log, store.log.1, store.log.2, the newest first.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kubus::machine {

struct LogLimits {
  int64_t max_bytes = 10 << 20;  // of a file, exceeded by a line that doesn't fit any more
  int files = 3;
};

class LogFile {
 public:
  LogFile(std::string path, LogLimits limits);
  ~LogFile();
  LogFile(const LogFile&) = delete;

  // Appends the bytes. Lines of up to 1 MiB that arrive in parts aren't split between files. If the
  // disk is full, the rest of the bytes is lost.
  void write(std::string_view bytes);

 private:
  bool open();
  void append(std::string_view bytes);

  std::string path_;
  LogLimits limits_;
  int fd_ = -1;
  bool in_line_ = false;
};

// Makes this process print to the log. Does nothing if it can't be opened.
void print_to(const std::string& path);
// Renames the log and its older files if it has reached its maximum size. Returns whether it did.
bool rotate_log(const std::string& path, const LogLimits& limits);

}  // namespace kubus::machine
