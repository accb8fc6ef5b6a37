#include "agents/kubelet/storage/rsync/rsync_files.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "agents/kubelet/volumes/disk_use.h"
#include "agents/kubelet/volumes/known_disks.h"
#include "agents/kubelet/volumes/quota.h"
#include "bus/ports/lanes.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

// In a full pool, all claims fail.
Status check_pool_room(const std::string& pool, int64_t bytes) {
  constexpr int64_t kReservePercent = 5;
  const auto space = btrfs::space_of(pool);
  if (!space) return Error(Code::kInternal, space.error().message);
  if (bytes <= space->available - space->total / 100 * kReservePercent) return {};
  return Error(Code::kInvalid,
               fmt::format("the target's pool has no room for the files: {} MiB are free",
                           space->available >> 20));
}

// An administrator has given up the pool with all its files.
bool is_given_up(const std::string& state_dir, const std::string& path) {
  return storage::is_pool_path(path) && !pool::has_pool(state_dir);
}

}  // namespace

std::map<std::string, std::string> RsyncFiles::marks() const {
  std::map<std::string, std::string> out;
  std::error_code code;
  for (std::filesystem::directory_iterator at(path_of(""), code), end; !code && at != end;
       at.increment(code)) {
    if (at->path().extension() == kMarkSuffix) out[at->path().stem()] = read_or_empty(at->path());
  }
  return out;
}

Status RsyncFiles::set_mark(const std::string& directory, const std::string& text) {
  std::string path = path_of("") + directory + kMarkSuffix;
  if (text.empty() && ::unlink(path.c_str()) != 0 && errno != ENOENT) return errno_error(path);
  Status s = text.empty() ? Status() : write_file(path, text);
  return s ? sync_directory(path_of("")) : s;
}

bool RsyncFiles::has_directory(const std::string& directory) const {
  return exists(path_of(directory));
}

void RsyncFiles::measure(const std::string& directory, std::function<void(Result<int64_t>)> done) {
  auto bytes = std::make_shared<int64_t>();
  auto job = [bytes, path = path_of(directory), state = options_.state_dir]() -> Status {
    if (Status s = check_disk_of(state, path); !s) return s;
    std::error_code code;
    if (std::filesystem::is_symlink(path, code) || is_mount_root(path))
      return Error(Code::kInvalid, path + " is a link or a mount point, which Kubus doesn't move");
    *bytes = size_below(path).bytes;
    return {};
  };
  on_worker(directory, job,
            [=](const Status& s) { done(s ? Result<int64_t>(*bytes) : s.error()); });
}

void RsyncFiles::retire(const std::string& directory, const std::string& kept_as, Done done) {
  auto job = [from = path_of(directory), to = path_of(kept_as),
              state = options_.state_dir]() -> Status {
    if (is_given_up(state, from)) return {};
    if (::rename(from.c_str(), to.c_str()) != 0 && errno != ENOENT) return errno_error(from);
    move_to_own_quota(to);
    // This fails while a pool isn't mounted, where a missing directory proves nothing.
    return sync_directory(std::filesystem::path(to).parent_path());
  };
  on_worker(directory, job, std::move(done));
}

Status RsyncFiles::check_room(const std::string& directory, int64_t bytes) const {
  if (directory.starts_with(kInPool)) return check_pool_room(path_of(std::string(kInPool)), bytes);
  constexpr int64_t kMebibyte = 1 << 20;
  // No volume has this name, so the check is that for a new directory.
  if (Status s = check_disk_of(options_.state_dir, path_of(".new")); !s) return s;
  std::error_code code;
  auto disk = std::filesystem::space(path_of(""), code);
  if (code) return Error(Code::kInternal, path_of("") + ": " + code.message());
  int64_t reserve = kMebibyte, available = static_cast<int64_t>(disk.available);
  for (const Threshold& threshold : options_.thresholds) {
    if (threshold.signal == Signal::kNodeDisk || threshold.signal == Signal::kImageDisk)
      reserve = std::max(reserve, threshold.of(static_cast<int64_t>(disk.capacity)));
  }
  if (bytes <= available - reserve) return {};
  return Error(
      Code::kInvalid,
      fmt::format("the target has no room for {}: {} MiB are free, and {} MiB must stay free",
                  bytes > 0 ? fmt::format("{} MiB", (bytes - 1) / kMebibyte + 1) : "the files",
                  available / kMebibyte, reserve / kMebibyte));
}

void RsyncFiles::discard(const std::string& directory, Done done) {
  auto job = [path = path_of(directory), state = options_.state_dir]() -> Status {
    if (is_given_up(state, path)) return {};
    const std::string parent = std::filesystem::path(path).parent_path();
    if (storage::is_pool_path(path)) {
      Status s = btrfs::delete_subvolume(path);
      return s ? btrfs::sync(parent) : s;
    }
    Status s = exists(path) ? remove_outside_mounts(path) : Status();
    return s ? sync_directory(parent) : s;
  };
  on_worker(directory, job, std::move(done));
}

void RsyncFiles::on_worker(const std::string& directory, std::function<Status()> job, Done done) {
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      bus::hanging_lane("move of " + directory),
      [result, job = std::move(job)] { *result = job(); },
      [result, done = std::move(done)] { done(*result); });
}

}  // namespace kubus::kubelet
