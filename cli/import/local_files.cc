#include "cli/import/local_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"

namespace kubus::cli::moving {
namespace {

namespace fs = std::filesystem;

struct Mount {
  std::string device, root, point;  // `root`: the mounted folder, within its file system
};

std::vector<Mount> mounts_in(const std::string& mountinfo) {
  std::vector<Mount> out;
  for (const std::string& line : split(mountinfo, '\n')) {
    std::vector<std::string> words = split(line, ' ');
    if (words.size() > 4) out.push_back({words[2], mount_root_in(line), mount_point_in(line)});
  }
  return out;
}

bool is_within(const fs::path& path, const fs::path& folder) {
  fs::path inside = path.lexically_relative(folder);
  return !inside.empty() && *inside.begin() != "..";
}

// Returns the id of a process in a container that has mounted the path or a part of it, or "".
// Containers outlive a stopped k3s, whose API then can't show them.
std::string user_of(const fs::path& path, const std::vector<std::string>& own_pods) {
  Mount home;
  for (const Mount& mount : mounts_in(read_or_empty("/proc/self/mountinfo"))) {
    if (is_within(path, mount.point) && mount.point.size() >= home.point.size()) home = mount;
  }
  fs::path source = (home.root / path.lexically_relative(home.point)).lexically_normal();
  std::error_code error;
  std::set<fs::path> namespaces{fs::read_symlink("/proc/self/ns/mnt", error)};
  for (const fs::directory_entry& process : fs::directory_iterator("/proc", error)) {
    fs::path ns = fs::read_symlink(process.path() / "ns/mnt", error);
    if (error || fs::equivalent(process.path() / "root", "/", error) ||
        !namespaces.insert(ns).second)
      continue;
    std::string table = read_or_empty(process.path() / "mountinfo");
    if (std::ranges::any_of(own_pods, [&](auto& uid) { return table.find(uid) != table.npos; }))
      continue;
    for (const Mount& mount : mounts_in(table)) {
      // An agent that mounts the machine's root also sees the old kubelet's own mounts.
      if (mount.point.find("/kubelet/pods/") != std::string::npos) continue;
      if (mount.device == home.device && is_within(mount.root, source))
        return process.path().filename();
    }
  }
  return "";
}

}  // namespace

std::string check_local_path(const std::string& path, const std::vector<std::string>& own_pods) {
  std::error_code error;
  fs::path real = fs::canonical(path, error);
  if (error == std::errc::no_such_file_or_directory)
    return fmt::format("{} doesn't exist on this machine; copy the files there", path);
  bool is_empty = !error && fs::is_directory(real, error);
  if (is_empty) {
    for (const fs::directory_entry& entry : fs::directory_iterator(real, error)) {
      is_empty = entry.path().filename() == "lost+found";
      if (!is_empty) break;
    }
  }
  if (error) return fmt::format("{} can't be checked: {}", path, error.message());
  if (std::string pid = user_of(real, own_pods); !pid.empty()) {
    return fmt::format(
        "{} is still mounted in the container of process {}; stop it, as k3s-killall.sh does", path,
        pid);
  }
  return is_empty ? fmt::format("{0} is empty; copy the files there, or add --accept {0}", path)
                  : "";
}

}  // namespace kubus::cli::moving
