// An exclusive flock() of a file or directory, held until the object is destroyed.
#pragma once

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "services/common/host/os/files.h"

namespace kubus {

class FileLock {
 public:
  FileLock() = default;
  FileLock(const FileLock&) = delete;
  ~FileLock() {
    if (fd_ >= 0) ::close(fd_);
  }

  // Both return false with errno set. `flags` are those of open(); a new file is private. Repeated
  // calls must have the same path.
  bool take(const std::string& path, int flags) { return lock(path, flags, LOCK_EX); }
  // EWOULDBLOCK: another process has the lock.
  bool try_take(const std::string& path, int flags) { return lock(path, flags, LOCK_EX | LOCK_NB); }

 private:
  bool lock(const std::string& path, int flags, int operation) {
    if (fd_ < 0) fd_ = ::open(path.c_str(), flags | O_CLOEXEC, kSecretMode);
    while (fd_ >= 0) {
      if (::flock(fd_, operation) == 0) return true;
      if (errno != EINTR) break;
    }
    return false;
  }

  int fd_ = -1;
};

}  // namespace kubus
