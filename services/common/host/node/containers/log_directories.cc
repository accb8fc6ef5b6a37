#include "services/common/host/node/containers/log_directories.h"

#include <sys/mount.h>

#include <filesystem>

namespace kubus::containers {

std::vector<std::pair<std::string, std::string>> pod_log_directories(const std::string& root) {
  std::vector<std::pair<std::string, std::string>> out;
  std::error_code code;
  for (std::filesystem::directory_iterator at(root + "/pods", code), end; !code && at != end;
       at.increment(code)) {
    std::string name = at->path().filename().string();
    if (size_t last = name.rfind('_'); last != std::string::npos && last + 1 < name.size())
      out.emplace_back(name.substr(last + 1), at->path().string());
  }
  return out;
}

void remove_pod_logs(const std::string& root, const std::string& dir) {
  namespace fs = std::filesystem;
  std::error_code code, ignored;
  for (fs::directory_iterator at(root + "/containers", code), end; !code && at != end;
       at.increment(code)) {
    if (fs::read_symlink(at->path(), ignored).string().starts_with(dir + "/"))
      fs::remove(at->path(), ignored);
  }
  ::umount2(dir.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  fs::remove_all(dir, ignored);
}

}  // namespace kubus::containers
