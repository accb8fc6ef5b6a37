#include "agents/kubelet/storage/backups/staging.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <vector>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "agents/kubelet/volumes/persistent.h"
#include "agents/kubelet/volumes/quota.h"
#include "services/common/host/os/file_system.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

// Marks a mount point that has some of the restored files, but not all.
constexpr const char* kMovingName = "/moving";
constexpr const char* kFormerInfix = ".old-";
constexpr const char* kLostAndFound = "lost+found";

// Returns up to `most` names.
Result<std::vector<std::string>> entries_in(const std::string& directory, size_t most) {
  std::vector<std::string> out;
  std::error_code code;
  for (std::filesystem::directory_iterator at(directory, code), end;
       !code && at != end && out.size() < most; at.increment(code))
    out.push_back(at->path().filename());
  if (code) return Error(Code::kInternal, directory + ": " + code.message());
  return out;
}

bool rename_as(const std::string& from, const std::string& to, unsigned flags) {
  return ::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), flags) == 0;
}

// Moves all entries to another folder, which also gets the owners, mode, times and extended
// attributes.
Status move_contents(const std::string& from, const std::string& to) {
  struct stat root {};
  if (::stat(from.c_str(), &root) != 0) return errno_error(from);
  auto names = entries_in(from, SIZE_MAX);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    std::string path = to + "/" + name;
    if (name == kRestoringName || (name == kLostAndFound && exists(path))) continue;
    if (!rename_as(from + "/" + name, path, RENAME_NOREPLACE)) return errno_error(path);
  }
  std::vector<char> keys(XATTR_LIST_MAX + 1), value(XATTR_SIZE_MAX);
  ::listxattr(from.c_str(), keys.data(), XATTR_LIST_MAX);
  for (const char* key = keys.data(); *key != '\0'; key += std::strlen(key) + 1) {
    ssize_t size = ::getxattr(from.c_str(), key, value.data(), value.size());
    if (size >= 0) ::setxattr(to.c_str(), key, value.data(), size, 0);
  }
  ::rmdir(from.c_str());
  const timespec times[] = {root.st_atim, root.st_mtim};
  if (::chown(to.c_str(), root.st_uid, root.st_gid) != 0 ||
      ::chmod(to.c_str(), root.st_mode & ALLPERMS) != 0 ||
      ::utimensat(AT_FDCWD, to.c_str(), times, 0) != 0)
    return errno_error(to);
  return {};
}

}  // namespace

// Quotas follow a directory's name, so the working directory has that of the volume.
Staging::Staging(std::string directory, int64_t quota_bytes)
    : directory_(std::move(directory)),
      quota_bytes_(quota_bytes),
      mount_point_(is_mount_root(directory_)),
      pooled_(quota_bytes > 0 && storage::is_pool_path(directory_)),
      root_(directory_ + (mount_point_ ? "/" : "") + kRestoringName),
      work_(root_ + "/files" + directory_.substr(directory_.rfind('/'))) {}

bool Staging::has_files() const {
  if (!exists(directory_)) return false;
  auto names = entries_in(directory_, 3);
  return !names || std::ranges::any_of(*names, [this](const std::string& name) {
    return !mount_point_ || (name != kLostAndFound && name != kRestoringName);
  });
}

// A Pod may have come and gone since the snapshot, and no snapshot has a nested subvolume.
bool Staging::is_kept_in(const std::string& folder) const {
  if (!pooled_ || folder.empty()) return false;
  const std::filesystem::path volume = directory_;
  const std::filesystem::path snapshot = folder / volume.filename();
  if (btrfs::has_changed(volume, snapshot) || !btrfs::check_not_nested(volume)) return false;
  const auto now = btrfs::digest(volume), then = btrfs::digest(snapshot);
  return now && then && *now == *then;
}

size_t Staging::count_former() const {
  const std::filesystem::path volume = directory_;
  const auto names = entries_in(volume.parent_path(), SIZE_MAX);
  if (!names) return 0;
  return std::ranges::count_if(*names, [&](const std::string& name) {
    return name.starts_with(volume.filename().string() + kFormerInfix);
  });
}

Status Staging::check(bool replace) const {
  if (!has_files()) return {};
  if (mount_point_ && (replace || exists(root_ + kMovingName))) {
    return Error(Code::kConflict, directory_ +
                                      " is a mount point, whose files can't be replaced in one "
                                      "step; move them elsewhere first");
  }
  return replace ? Status() : Error(Code::kAlreadyExists, directory_ + " has files");
}

Status Staging::prepare() const {
  if (pooled_) {
    if (!exists(std::filesystem::path(root_).parent_path()))
      return Error(Code::kUnavailable, "its node has no pool; `kubus up --pool` there creates one");
    if (Status s = btrfs::delete_subvolume(target()); !s) return s;
  }
  if (Status s = exists(root_) ? remove_outside_mounts(root_) : Status(); !s) return s;
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(root_).parent_path(), ignored);
  for (const std::string& path : {root_, root_ + "/files", work_}) {
    if (::mkdir(path.c_str(), 0700) != 0) return errno_error(path);
  }
  if (pooled_) return btrfs::create_subvolume(target(), quota_bytes_ * storage::kQuotaFactor);
  // Until the end, the former files count too.
  if (quota_bytes_ > 0) limit_size(work_, 0);
  return ::mkdir(target().c_str(), 0700) == 0 ? Status() : errno_error(target());
}

Status Staging::sync() const {
  if (pooled_) {
    if (Status s = unwrap_target(); !s) return s;
  }
  return sync_file_system(target());
}

Result<std::string> Staging::restored_folder() const {
  auto names = entries_in(target(), 2);
  if (!names) return names.error();
  std::string restored = names->size() == 1 ? target() + "/" + names->front() : "";
  struct stat found {};
  if (::lstat(restored.c_str(), &found) != 0 || !S_ISDIR(found.st_mode))
    return Error(Code::kInvalid, "the snapshot isn't that of one directory");
  return restored;
}

Status Staging::unwrap_target() const {
  auto restored = restored_folder();
  if (!restored) return restored.error();
  // The folder may have an entry with its own name.
  std::string aside = target() + "/" + kRestoringName;
  if (!rename_as(*restored, aside, 0)) return errno_error(aside);
  return move_contents(aside, target());
}

Result<std::string> Staging::commit(bool replace, const std::string& kept_in) const {
  if (Status s = check(replace); !s) return s.error();
  auto folder = pooled_ ? Result<std::string>(target()) : restored_folder();
  if (!folder) return folder.error();
  const std::string& restored = *folder;
  // No rename replaces a subvolume, even an empty one. clean_up() deletes the exchanged one.
  const unsigned flags = pooled_ && exists(directory_) ? RENAME_EXCHANGE : 0;
  Result<std::string> former = std::string();
  if (mount_point_) {
    if (Status s = move_entries(restored); !s) return s.error();
  } else if (has_files() && !is_kept_in(kept_in)) {
    former = exchange(restored);
  } else if (!rename_as(restored, directory_, flags)) {
    return errno_error(directory_);
  }
  return former;
}

// The former files never enter the staging directory, which is deleted after a crash.
Result<std::string> Staging::exchange(const std::string& restored) const {
  std::string former;
  for (int n = 1;; ++n) {
    former = directory_ + kFormerInfix + std::to_string(n);
    if (rename_as(restored, former, RENAME_NOREPLACE)) break;
    if (errno != EEXIST) return errno_error(former);
  }
  if (rename_as(former, directory_, RENAME_EXCHANGE)) return former;
  Error error = errno_error("can't exchange " + directory_);
  rename_as(former, restored, 0);
  return error;
}

Status Staging::move_entries(const std::string& restored) const {
  if (Status s = write_file(root_ + kMovingName, ""); !s) return s;
  if (Status s = move_contents(restored, directory_); !s) return s;
  if (Status s = sync_directory(directory_); !s) return s;
  std::string marker = root_ + kMovingName;
  return ::unlink(marker.c_str()) == 0 ? Status() : errno_error(marker);
}

void Staging::clean_up() const {
  (void)sync_directory(std::filesystem::path(root_).parent_path());
  if (pooled_) (void)btrfs::delete_subvolume(target());
  if (!exists(root_ + kMovingName)) (void)remove_outside_mounts(root_);
  if (quota_bytes_ > 0 && !pooled_) limit_size(directory_, quota_bytes_);
}

}  // namespace kubus::kubelet
