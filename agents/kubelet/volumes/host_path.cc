#include "agents/kubelet/volumes/host_path.h"

#include <filesystem>
#include <fstream>

#include "agents/kubelet/volumes/ownership.h"

namespace kubus::kubelet {

namespace fs = std::filesystem;

std::string on_node(const std::string& path, const std::string& state_dir) {
  fs::path inside =
      (fs::path(path) / "").lexically_normal().parent_path().lexically_relative(kUsualKubeletDir);
  if (state_dir.empty() || inside.empty()) return path;
  if (inside == ".") return state_dir;
  for (const char* name : {"pods", "plugins", "plugins_registry", "device-plugins"}) {
    if (*inside.begin() == name) return state_dir / inside;
  }
  return path;
}

Result<std::string> host_path(const std::string& path, const std::string& type) {
  std::error_code code;
  // Newer distributions lack this file, and a folder of that name would break their tools.
  if (path == "/etc/timezone" && !fs::exists(path, code)) return std::string("/dev/null");
  if (type == "DirectoryOrCreate" && !fs::exists(path, code)) {
    if (Status s = create_directory(path, 0755); !s) return s.error();
  }
  if (type == "FileOrCreate" && !fs::exists(path, code)) std::ofstream(path).close();
  fs::file_status found = fs::status(path, code);
  bool right = type.empty() ||
               ((type == "Directory" || type == "DirectoryOrCreate") && fs::is_directory(found)) ||
               ((type == "File" || type == "FileOrCreate") && fs::is_regular_file(found)) ||
               (type == "Socket" && fs::is_socket(found)) ||
               (type == "CharDevice" && fs::is_character_file(found)) ||
               (type == "BlockDevice" && fs::is_block_file(found));
  if (right) return path;
  return Error(Code::kInvalid, "hostPath " + path + " isn't of type " + type);
}

}  // namespace kubus::kubelet
