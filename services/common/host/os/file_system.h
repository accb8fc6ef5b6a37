// Makes many files durable at once.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <string>

#include "services/common/host/os/files.h"

namespace kubus {

// Syncs the entire file system that has the directory. May block for long.
inline Status sync_file_system(const std::string& directory) {
  int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  Status out = fd >= 0 && ::syncfs(fd) == 0 ? Status() : errno_error("cannot sync " + directory);
  if (fd >= 0) ::close(fd);
  return out;
}

}  // namespace kubus
