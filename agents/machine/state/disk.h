// The edge through which keepers change files of the state directory. The simulator makes it fail.
#pragma once

#include "services/common/host/os/files.h"

namespace kubus::machine {

class Disk {
 public:
  virtual ~Disk() = default;
  virtual Status write(const std::string& path, std::string_view content, int mode) {
    return write_file(path, content, mode);
  }
};

inline Disk& real_disk() {
  static Disk disk;
  return disk;
}

}  // namespace kubus::machine
