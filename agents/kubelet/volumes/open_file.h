// Owns a descriptor, which may be invalid. Closing it keeps errno.
#pragma once

#include <unistd.h>

#include <cerrno>

namespace kubus::kubelet {

class OpenFile {
 public:
  explicit OpenFile(long fd) : fd_(static_cast<int>(fd)) {}
  OpenFile(const OpenFile&) = delete;
  ~OpenFile() {
    int cause = errno;
    if (fd_ >= 0) ::close(fd_);
    errno = cause;
  }
  explicit operator bool() const { return fd_ >= 0; }
  int fd() const { return fd_; }

 private:
  int fd_;
};

}  // namespace kubus::kubelet
