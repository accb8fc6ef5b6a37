#include "services/common/host/os/installation.h"

#include <filesystem>

namespace kubus {
namespace {

const std::filesystem::path& folder_of_own_file() {
  std::error_code ignored;
  static const auto kFolder =
      std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
  return kFolder;
}

}  // namespace

std::string own_bundle() {
  std::string parent = folder_of_own_file().parent_path();
  return parent.ends_with(kBundleFolder) ? parent : "";
}

std::string own_program_folder() {
  std::filesystem::path bundle = own_bundle();
  return bundle.empty() ? folder_of_own_file() : bundle.parent_path();
}

std::string own_installation() {
  return std::filesystem::path(own_program_folder()).parent_path();
}

bool runs_installed(pid_t pid, const std::string& name) {
  std::error_code ignored;
  return std::filesystem::equivalent("/proc/" + std::to_string(pid) + "/exe",
                                     folder_of_own_file() / name, ignored);
}

}  // namespace kubus
