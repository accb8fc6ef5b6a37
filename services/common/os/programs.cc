#include "services/common/os/programs.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <sstream>

namespace kubus {

std::string find_program(const std::string& name) {
  std::error_code code;
  auto self = std::filesystem::read_symlink("/proc/self/exe", code);
  if (!code) {
    std::string beside = (self.parent_path() / name).string();
    if (::access(beside.c_str(), X_OK) == 0) return beside;
  }
  const char* path = std::getenv("PATH");
  std::istringstream folders(path ? path : "");
  std::string all;
  for (std::string folder; std::getline(folders, folder, ':');) {
    std::string candidate = folder + "/" + name;
    if (::access(candidate.c_str(), X_OK) == 0) return candidate;
  }
  for (const char* folder : {"/usr/sbin/", "/usr/bin/", "/sbin/"}) {
    if (::access((folder + name).c_str(), X_OK) == 0) return folder + name;
  }
  return "";
}

}  // namespace kubus
