#include "agents/machine/setup/usual_paths.h"

#include <fmt/format.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "services/common/host/node/containers/log_directories.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

namespace fs = std::filesystem;

// Contains the state directory of the cluster that has the logs.
std::string owner_file(const UsualPaths& paths) {
  return paths.logs + "/pods/.kubus";
}

bool has_usual_kubelet(const Layout& layout, const UsualPaths& paths) {
  std::error_code code;
  return fs::read_symlink(paths.kubelet, code) == layout.kubelet();
}

// Returns whether the path is absent or a tree of empty directories, such as hostPath volumes
// leave. A kubelet's has files.
bool is_unused(const std::string& path) {
  std::error_code code;
  fs::file_status found = fs::symlink_status(path, code);
  if (found.type() == fs::file_type::not_found) return true;
  if (!fs::is_directory(found)) return false;
  fs::recursive_directory_iterator at(path, code), end;
  while (!code && at != end && fs::is_directory(at->symlink_status(code))) at.increment(code);
  return !code && at == end;
}

// Unlike remove_all(), this can't delete a file that has appeared meanwhile.
void remove_empty_tree(const fs::path& path) {
  std::error_code code, ignored;
  if (fs::is_symlink(path, ignored)) return;
  for (fs::directory_iterator at(path, code), end; !code && at != end; at.increment(code))
    remove_empty_tree(at->path());
  ::rmdir(path.c_str());
}

Status take_kubelet_path(const Layout& layout, const UsualPaths& paths) {
  for (const char* name : {"/plugins", "/plugins_registry", "/device-plugins"}) {
    if (Status s = make_directories(layout.kubelet() + name, 0750); !s) return s;
  }
  if (has_usual_kubelet(layout, paths)) return {};
  remove_empty_tree(paths.kubelet);
  std::error_code code;
  fs::create_directory_symlink(layout.kubelet(), paths.kubelet, code);
  if (!code) return {};
  return Error(Code::kInternal, fmt::format("cannot create {}: {}", paths.kubelet, code.message()));
}

Status take_log_paths(const Layout& layout, const UsualPaths& paths) {
  if (has_usual_logs(layout, paths)) return {};
  // Another kubelet deletes the logs of Pods that it doesn't know.
  std::error_code code;
  std::string pods = paths.logs + "/pods";
  // Somebody who empties the directory also deletes the file that names its owner.
  auto is_own = [&](const auto& pod) { return exists(layout.kubelet() + "/pods/" + pod.first); };
  auto found = containers::pod_log_directories(paths.logs);
  bool own = !found.empty() && std::ranges::all_of(found, is_own);
  if (!own && fs::exists(pods, code) && !fs::is_empty(pods, code))
    return Error(Code::kConflict, pods + " has the logs of another kubelet");
  if (Status s = make_directories(paths.logs + "/containers"); !s) return s;
  if (Status s = make_directories(pods, 0750); !s) return s;
  return write_file(owner_file(paths), layout.dir);
}

// `own` is a link to `shown`, or is mounted there, or is a partial copy of an earlier attempt.
std::error_code move_logs_back(const fs::path& shown, const fs::path& own) {
  std::error_code code;
  if (fs::is_symlink(own, code)) fs::remove(own, code);
  if (fs::equivalent(own, shown, code)) return {};
  fs::rename(shown, own, code);
  if (code)
    fs::copy(shown, own, fs::copy_options::recursive | fs::copy_options::overwrite_existing, code);
  return code;
}

}  // namespace

bool is_default_cluster(const Layout& layout) {
  const passwd* root = ::getpwuid(0);
  return root != nullptr &&
         layout.dir == layout_of(fmt::format("{}/.kubus/default", root->pw_dir)).dir;
}

Status take_usual_paths(const Layout& layout, const UsualPaths& paths) {
  if (!has_usual_kubelet(layout, paths) && !is_unused(paths.kubelet))
    return Error(Code::kConflict, paths.kubelet + " belongs to another kubelet");
  Status kubelet = take_kubelet_path(layout, paths), logs = take_log_paths(layout, paths);
  return kubelet ? logs : kubelet;
}

bool has_usual_logs(const Layout& layout, const UsualPaths& paths) {
  auto owner = read_file(owner_file(paths));
  return owner && *owner == layout.dir;
}

Status give_up_usual_paths(const Layout& layout, const UsualPaths& paths) {
  if (has_usual_kubelet(layout, paths)) ::unlink(paths.kubelet.c_str());
  if (!has_usual_logs(layout, paths)) return {};
  for (const auto& [uid, dir] : containers::pod_log_directories(paths.logs)) {
    std::string pod = fmt::format("{}/pods/{}", layout.kubelet(), uid);
    if (!exists(pod)) continue;
    if (std::error_code code = move_logs_back(dir, pod + "/logs")) {
      return Error(Code::kInternal,
                   fmt::format("cannot move {} to {}/logs: {}", dir, pod, code.message()));
    }
    containers::remove_pod_logs(paths.logs, dir);
  }
  ::unlink(owner_file(paths).c_str());
  for (const char* name : {"/pods", "/containers"}) ::rmdir((paths.logs + name).c_str());
  return {};
}

}  // namespace kubus::machine
