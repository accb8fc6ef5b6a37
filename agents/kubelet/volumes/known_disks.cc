#include "agents/kubelet/volumes/known_disks.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <tuple>

#include "services/common/host/node/disk_records.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/nodes/conditions.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

void record_disk(const std::string& state_dir, const std::string& mount_point) {
  std::error_code code;
  std::string records = fs::weakly_canonical(state_dir + agents::kDiskRecordsSuffix, code);
  // The records can't be read without the disk that they are on.
  if (code || mount_point == "/" || records.starts_with(mount_point + "/")) return;
  std::string path = fmt::format("{}/{:x}", records, std::hash<std::string>()(mount_point));
  // A full disk must not keep Pods from starting. The next check tries again.
  if (make_durable_directory(records) && kubus::write_file(path, mount_point))
    (void)sync_directory(records);
}

// Nothing can change a directory while a mount hides it.
bool was_filled_after(const std::string& directory, const std::string& record) {
  struct stat filled {};
  struct stat seen {};
  std::error_code code;
  return ::stat(directory.c_str(), &filled) == 0 && ::stat(record.c_str(), &seen) == 0 &&
         !fs::is_empty(directory, code) && !code &&
         std::tie(filled.st_ctim.tv_sec, filled.st_ctim.tv_nsec) >
             std::tie(seen.st_mtim.tv_sec, seen.st_mtim.tv_nsec);
}

Status check_pool_mounted(const std::string& state_dir) {
  if (pool::is_pool_mounted(state_dir)) return {};
  const char* advice =
      pool::has_pool(state_dir)
          ? "That is the node's pool; `kubus doctor` says what is wrong with it"
          : "The node has no pool; run `kubus up --pool SIZE` there, and restore the claim";
  return Error(Code::kInvalid, fmt::format("{}{}. {}", nodes::kDiskNotMounted,
                                           pool::pool_mount_point(state_dir), advice));
}

}  // namespace

Status check_disk_of(const std::string& state_dir, const std::string& directory) {
  std::error_code code;
  const fs::path real = fs::weakly_canonical(directory, code);
  if (code || !real.is_absolute()) return {};  // using the directory shows what is wrong
  const std::string pool = fs::weakly_canonical(pool::pool_mount_point(state_dir), code);
  if (!code && (real.string() + "/").starts_with(pool + "/")) return check_pool_mounted(state_dir);
  const auto records = agents::read_disk_records(state_dir);
  fs::path at = real;
  for (; at.has_relative_path() && !is_mount_root(at); at = at.parent_path()) {
    auto record = records.find(at);
    if (record == records.end()) continue;
    if (!was_filled_after(real, record->second)) {
      return Error(Code::kInvalid,
                   fmt::format("{}{}. Mount it, or restore the claim. To continue without that "
                               "disk and its files, run `rm {}` on the node",
                               nodes::kDiskNotMounted, at.string(), record->second));
    }
    if (at == real) ::unlink(record->second.c_str());  // the disk had only this volume
  }
  if (!records.contains(at)) record_disk(state_dir, at);
  return {};
}

std::set<std::string> find_missing_disks(const std::string& state_dir) {
  std::set<std::string> out;
  for (const auto& [mount_point, record] : agents::read_disk_records(state_dir)) {
    if (is_mount_root(mount_point)) {
      ::utimensat(AT_FDCWD, record.c_str(), nullptr, 0);
    } else {
      out.insert(mount_point);
    }
  }
  return out;
}

}  // namespace kubus::kubelet
