#include "agents/kubelet/logs/public_logs.h"

#include <fmt/format.h>
#include <sys/mount.h>

#include <cerrno>
#include <filesystem>

#include "services/common/host/node/containers/log_directories.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

// Makes `own` and `shown` the same directory.
std::error_code show_logs(const fs::path& own, const fs::path& shown) {
  std::error_code code;
  if (fs::equivalent(own, shown, code)) return {};
  if (fs::is_symlink(own, code)) return std::make_error_code(std::errc::file_exists);
  bool has_logs = fs::is_directory(own, code) && !fs::is_empty(own, code);
  fs::create_directories(shown, code);
  if (!code && has_logs) fs::rename(own, shown, code);
  // The runtime may have these files open, so they can't be copied to another file system.
  if (code == std::errc::cross_device_link) {
    int failed = ::mount(own.c_str(), shown.c_str(), nullptr, MS_BIND, nullptr);
    return {failed != 0 ? errno : 0, std::generic_category()};
  }
  if (!code) fs::remove(own, code);
  if (!code) fs::create_directories(own.parent_path(), code);
  if (!code) fs::create_directory_symlink(shown, own, code);
  return code;
}

}  // namespace

void PublicLogs::update(const DesiredPod& pod, const ObservedPod& observed,
                        const std::string& own) {
  constexpr size_t kMaxStem = 251;  // of a file's name, before ".log"
  std::error_code code;
  // Somebody has emptied ROOT, or the state was restored on another machine.
  if (fs::is_symlink(own, code) && !fs::exists(own, code)) {
    fs::remove(own, code);
    pods_.erase(pod.uid);
  }
  if (root_.empty()) return;
  auto [at, is_new] = pods_.try_emplace(pod.uid);
  Pod& known = at->second;
  std::string shown = fmt::format("{}/pods/{}_{}_{}", root_, pod.ns, pod.name, pod.uid);
  if (is_new) {
    code = show_logs(own, shown);
    known.is_public = !code;
    if (code) log_.warn(fmt::format("can't keep logs in {}: {}", shown, code.message()));
  }
  if (!known.is_public) return;
  std::erase_if(known.links, [&](const auto& link) {
    if (observed.run(link.first) != nullptr) return false;
    fs::remove(link.second, code);
    return true;
  });
  for (const ContainerStatus& c : observed.containers) {
    if (c.state == ContainerState::kCreated || known.links.contains(c.id)) continue;
    // Collectors parse the name, and the names of two runs must differ: it can't be shortened.
    std::string stem = fmt::format("{}_{}_{}-{}", pod.name, pod.ns, c.name, c.id);
    if (stem.size() > kMaxStem) continue;
    std::string& link = known.links[c.id] = fmt::format("{}/containers/{}.log", root_, stem);
    fs::create_directories(root_ + "/containers", code);
    fs::create_symlink(fmt::format("{}/{}/{}.log", shown, c.name, c.attempt), link, code);
    if (code && code != std::errc::file_exists)
      log_.warn(fmt::format("can't create {}: {}", link, code.message()));
  }
}

void PublicLogs::remove(const std::string& uid) {
  pods_.erase(uid);
  if (root_.empty()) return;
  for (const auto& [pod, dir] : containers::pod_log_directories(root_)) {
    if (pod == uid) containers::remove_pod_logs(root_, dir);
  }
}

}  // namespace kubus::kubelet
