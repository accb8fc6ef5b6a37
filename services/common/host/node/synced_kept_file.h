// A kept file that survives a power cut.
#pragma once

#include <cstdio>
#include <filesystem>

#include "services/common/host/node/kept_file.h"
#include "services/common/host/os/files.h"

namespace kubus::agents {

// Like write_kept_file(), but blocks until the disk has the file. Call it on a worker.
inline Status write_synced_kept_file(const std::string& path, std::string_view content) {
  std::string next = path + ".next";
  if (Status s = write_kept_file(next, content); !s) return s;
  if (Status s = sync_file(next); !s) return s;
  if (std::rename(next.c_str(), path.c_str()) != 0) return errno_error("cannot write " + path);
  return sync_directory(std::filesystem::path(path).parent_path());
}

}  // namespace kubus::agents
