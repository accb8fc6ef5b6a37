#include "agents/kubelet/storage/pool/btrfs.h"

#include <endian.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <span>
#include <thread>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"
#include "services/common/host/os/file_system.h"

namespace kubus::kubelet::btrfs {
namespace {

// Returns false with errno set.
bool control(const std::string& directory, unsigned long request, void* argument) {
  int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return false;
  bool done = ::ioctl(fd, request, argument) >= 0;
  ::close(fd);
  return done;
}

struct Item {
  uint64_t offset = 0;  // the last part of its key
  std::string bytes;

  template <class T>
  T as() const {
    T out{};
    std::memcpy(&out, bytes.data(), std::min(sizeof out, bytes.size()));
    return out;
  }
};

// Returns the first item of a tree that has this object and type, from `offset` on. kNotFound:
// there is none.
Result<Item> first_item(const std::string& directory, uint64_t tree, uint64_t object, uint32_t type,
                        uint64_t offset = 0) {
  btrfs_ioctl_search_args search{};
  search.key.tree_id = tree;
  search.key.min_objectid = search.key.max_objectid = object;
  search.key.min_type = search.key.max_type = type;
  search.key.min_offset = offset;
  search.key.max_offset = search.key.max_transid = UINT64_MAX;
  search.key.nr_items = 1;
  if (!control(directory, BTRFS_IOC_TREE_SEARCH, &search))
    return errno_error("cannot read the btrfs metadata of " + directory);
  if (search.key.nr_items == 0) return Error(Code::kNotFound, "btrfs has no such record");
  btrfs_ioctl_search_header header{};
  std::memcpy(&header, search.buf, sizeof header);
  return Item{header.offset, std::string(search.buf + sizeof header, header.len)};
}

// Its offset is the ID of a subvolume in the subvolume `id`.
Result<Item> first_child(const std::string& directory, uint64_t id) {
  return first_item(directory, BTRFS_ROOT_TREE_OBJECTID, id, BTRFS_ROOT_REF_KEY);
}

// For a plain directory, the kernel would describe the subvolume around it.
Result<btrfs_ioctl_get_subvol_info_args> info_of(const std::string& subvolume) {
  if (!is_subvolume(subvolume))
    return Error(Code::kNotFound, "there is no btrfs subvolume at " + subvolume);
  btrfs_ioctl_get_subvol_info_args out{};
  if (control(subvolume, BTRFS_IOC_GET_SUBVOL_INFO, &out)) return out;
  return errno_error("cannot inspect " + subvolume);
}

Result<Item> quota_item(const std::string& subvolume, uint32_t type) {
  auto info = info_of(subvolume);
  if (!info) return info.error();
  auto item = first_item(subvolume, BTRFS_QUOTA_TREE_OBJECTID, 0, type, info->treeid);
  if (item && item->offset == info->treeid) return item;
  return Error(Code::kUnavailable, subvolume + " has no quota group");
}

Status snapshot_with(uint64_t flags, const std::string& subvolume,
                     const std::filesystem::path& path) {
  btrfs_ioctl_vol_args_v2 request{};
  request.flags = flags;
  path.filename().native().copy(request.name, sizeof request.name - 1);
  int source = ::open(subvolume.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  request.fd = source;
  Status out;
  if (source < 0 || !control(path.parent_path(), BTRFS_IOC_SNAP_CREATE_V2, &request))
    out = errno_error("cannot create " + path.string() + " from " + subvolume);
  if (source >= 0) ::close(source);
  return out;
}

// Returns a number of the file system's folder `allocation` in sysfs; 0 if it can't be read.
int64_t allocation_figure(const std::string& pool, std::string_view name) {
  btrfs_ioctl_fs_info_args info{};
  if (!control(pool, BTRFS_IOC_FS_INFO, &info)) return 0;
  auto hex = [&](size_t from, size_t count) {
    return fmt::format("{:02x}", fmt::join(std::span(info.fsid).subspan(from, count), ""));
  };
  return leading_integer<int64_t>(
      read_or_empty(fmt::format("/sys/fs/btrfs/{}-{}-{}-{}-{}/allocation/{}", hex(0, 4), hex(4, 2),
                                hex(6, 2), hex(8, 2), hex(10, 6), name)));
}

}  // namespace

bool is_subvolume(const std::string& path) {
  struct stat file {};
  struct statfs system {};
  return ::lstat(path.c_str(), &file) == 0 && file.st_ino == BTRFS_FIRST_FREE_OBJECTID &&
         ::statfs(path.c_str(), &system) == 0 && system.f_type == BTRFS_SUPER_MAGIC;
}

Status create_subvolume(const std::string& path, int64_t quota_bytes) {
  const std::filesystem::path place = path;
  btrfs_ioctl_vol_args request{};
  place.filename().native().copy(request.name, sizeof request.name - 1);
  if (!control(place.parent_path(), BTRFS_IOC_SUBVOL_CREATE, &request))
    return errno_error("cannot create the subvolume " + path);
  return set_quota(path, quota_bytes);
}

Status set_quota(const std::string& subvolume, int64_t quota_bytes) {
  auto info = info_of(subvolume);
  if (!info) return info.error();
  btrfs_ioctl_qgroup_limit_args request{};
  request.qgroupid = info->treeid;
  request.lim.flags = BTRFS_QGROUP_LIMIT_MAX_RFER;
  request.lim.max_rfer = quota_bytes > 0 ? static_cast<uint64_t>(quota_bytes) : UINT64_MAX;
  // The change itself needs some quota, which a full subvolume lacks. So it is sent to the parent.
  if (control(subvolume + "/..", BTRFS_IOC_QGROUP_LIMIT, &request)) return {};
  return errno_error("cannot set the quota of " + subvolume);
}

Status enforce_quotas(const std::string& pool) {
  constexpr uint64_t kSimpleQuotas = 1 << 3;  // the headers of Linux 6.1 lack the flag
  auto status = first_item(pool, BTRFS_QUOTA_TREE_OBJECTID, 0, BTRFS_QGROUP_STATUS_KEY);
  if (!status) {
    btrfs_ioctl_quota_ctl_args request{.cmd = BTRFS_QUOTA_CTL_ENABLE, .status = 0};
    if (control(pool, BTRFS_IOC_QUOTA_CTL, &request)) return {};
    return errno_error("cannot enable the quotas of " + pool);
  }
  const uint64_t flags = le64toh(status->as<btrfs_qgroup_status_item>().flags);
  if ((flags & kSimpleQuotas) != 0)
    return Error(Code::kInvalid,
                 "its file system has simple quotas, which would charge claims for their "
                 "snapshots; turn them off with `btrfs quota disable`");
  if ((flags & BTRFS_QGROUP_STATUS_FLAG_INCONSISTENT) == 0) return {};
  btrfs_ioctl_quota_rescan_args request{};
  if (control(pool, BTRFS_IOC_QUOTA_RESCAN, &request) || errno == EINPROGRESS) return {};
  return errno_error("cannot repair the quotas of " + pool);
}

Status create_snapshot(const std::string& subvolume, const std::string& path) {
  return snapshot_with(BTRFS_SUBVOL_RDONLY, subvolume, path);
}

Status create_clone(const std::string& subvolume, const std::string& path, int64_t quota_bytes) {
  if (Status s = snapshot_with(0, subvolume, path); !s) return s;
  if (Status s = set_quota(path, quota_bytes); !s) return s;
  return sync(path);
}

// By IDs and without recursion, because containers choose the names and the depth.
Status delete_subvolume(const std::string& path) {
  if (!exists(path)) return {};
  auto info = info_of(path);
  if (!info) return info.error();
  const std::string parent = std::filesystem::path(path).parent_path();
  for (std::vector<uint64_t> entered{info->treeid}; !entered.empty();) {
    if (auto child = first_child(parent, entered.back())) {
      entered.push_back(child->offset);
      continue;
    }
    btrfs_ioctl_vol_args_v2 request{};
    request.flags = BTRFS_SUBVOL_SPEC_BY_ID;
    request.subvolid = entered.back();
    if (!control(parent, BTRFS_IOC_SNAP_DESTROY_V2, &request))
      return errno_error("cannot delete the subvolume " + path);
    // Newer kernels refuse this, and remove the quota group by themselves.
    btrfs_ioctl_qgroup_create_args group{.create = 0, .qgroupid = entered.back()};
    control(parent, BTRFS_IOC_QGROUP_CREATE, &group);
    entered.pop_back();
  }
  return {};
}

void await_deletions(const std::string& pool) {
  constexpr std::chrono::milliseconds kPoll{100};
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  // Unlike syncfs(), this request wakes the kernel's cleaner.
  while (control(pool, BTRFS_IOC_SYNC, nullptr) && std::chrono::steady_clock::now() < deadline &&
         first_item(pool, BTRFS_ROOT_TREE_OBJECTID, BTRFS_ORPHAN_OBJECTID, BTRFS_ORPHAN_ITEM_KEY))
    std::this_thread::sleep_for(kPoll);
  control(pool, BTRFS_IOC_SYNC, nullptr);
}

Status sync(const std::string& path) {
  return sync_file_system(path);
}

bool has_changed(const std::string& subvolume, const std::string& snapshot) {
  auto now = info_of(subvolume), then = info_of(snapshot);
  if (!now || !then) return true;
  // After a revert, the subvolume is a clone of the snapshot.
  bool related = std::ranges::equal(then->parent_uuid, now->uuid) ||
                 std::ranges::equal(now->parent_uuid, then->uuid);
  return !related || now->ctransid != then->ctransid;
}

Status check_not_nested(const std::string& subvolume) {
  constexpr size_t kMaxPathBytes = 200;
  auto info = info_of(subvolume);
  if (!info) return info.error();
  auto child = first_child(subvolume, info->treeid);
  if (!child) return child.error().code == Code::kNotFound ? Status() : Status(child.error());
  btrfs_ioctl_ino_lookup_args folder{};
  folder.treeid = info->treeid;
  folder.objectid = le64toh(child->as<btrfs_root_ref>().dirid);
  std::string path = control(subvolume, BTRFS_IOC_INO_LOOKUP, &folder) ? folder.name : "";
  path += child->bytes.substr(sizeof(btrfs_root_ref));
  return Error(Code::kInvalid, "its folder " + clipped_to_bytes(printable(path), kMaxPathBytes) +
                                   " is a btrfs subvolume, which snapshots and the quota omit; "
                                   "copy its files to a plain folder, and delete it");
}

Status create_folder(const std::string& path) {
  const std::filesystem::path folder = (std::filesystem::path(path) / "").parent_path();
  if (is_subvolume(folder)) return {};
  Status s = make_directories(folder.parent_path(), 0700);
  if (s) s = create_subvolume(folder, 0);
  if (!s) return Error(Code::kInternal, s.error().message);
  return ::chmod(folder.c_str(), 0700) == 0 ? Status() : errno_error(path);
}

Status check_received(const std::string& path, std::string_view uuid, const std::string& parent) {
  const auto copy = info_of(path);
  const auto origin = parent.empty() ? btrfs_ioctl_get_subvol_info_args() : info_of(parent);
  uint64_t flags = 0;
  if (copy && origin && control(path, BTRFS_IOC_SUBVOL_GETFLAGS, &flags) &&
      (flags & BTRFS_SUBVOL_RDONLY) != 0 && std::ranges::equal(copy->parent_uuid, origin->uuid) &&
      std::ranges::equal(copy->received_uuid, as_bytes(uuid)))
    return {};
  return Error(Code::kInternal, "the snapshot that has arrived isn't the announced one");
}

Result<int64_t> referenced_bytes(const std::string& subvolume) {
  auto use = quota_item(subvolume, BTRFS_QGROUP_INFO_KEY);
  if (!use) return use.error();
  return static_cast<int64_t>(le64toh(use->as<btrfs_qgroup_info_item>().rfer));
}

Result<int64_t> exclusive_bytes(const std::string& subvolume) {
  auto use = quota_item(subvolume, BTRFS_QGROUP_INFO_KEY);
  if (!use) return use.error();
  return static_cast<int64_t>(le64toh(use->as<btrfs_qgroup_info_item>().excl));
}

Result<Space> quota_of(const std::string& subvolume) {
  auto limit = quota_item(subvolume, BTRFS_QGROUP_LIMIT_KEY);
  auto used = limit ? referenced_bytes(subvolume) : limit.error();
  if (!used) return used.error();
  const auto total = static_cast<int64_t>(le64toh(limit->as<btrfs_qgroup_limit_item>().max_rfer));
  return Space{total, std::max<int64_t>(total - *used, 0)};
}

Result<Space> space_of(const std::string& pool) {
  struct statfs system {};
  if (::statfs(pool.c_str(), &system) != 0) return errno_error("cannot measure " + pool);
  if (system.f_type != BTRFS_SUPER_MAGIC)
    return Error(Code::kInvalid, pool + " isn't on a btrfs file system");
  return Space{static_cast<int64_t>(system.f_blocks) * system.f_bsize,
               static_cast<int64_t>(system.f_bavail) * system.f_bsize,
               allocation_figure(pool, "data/bytes_reserved") +
                   allocation_figure(pool, "data/bytes_may_use")};
}

Result<Chunks> chunks_of(const std::string& pool) {
  btrfs_ioctl_dev_info_args device{};
  device.devid = 1;
  if (!control(pool, BTRFS_IOC_DEV_INFO, &device)) return errno_error("cannot measure " + pool);
  return Chunks{
      static_cast<int64_t>(device.total_bytes),
      static_cast<int64_t>(device.bytes_used),
      allocation_figure(pool, "data/total_bytes") - allocation_figure(pool, "data/bytes_used"),
      allocation_figure(pool, "metadata/total_bytes"),
      allocation_figure(pool, "metadata/bytes_used"),
      allocation_figure(pool, "global_rsv_size")};
}

// The kernel takes the first chunk that passes the filter, so the cheap ones are tried first.
Result<bool> free_a_chunk(const std::string& pool) {
  for (const uint64_t used_percent : {25U, 50U, 75U, 90U}) {
    btrfs_ioctl_balance_args request{};
    request.flags = BTRFS_BALANCE_DATA;
    request.data.flags = BTRFS_BALANCE_ARGS_USAGE | BTRFS_BALANCE_ARGS_LIMIT;
    request.data.usage = used_percent;
    request.data.limit = 1;
    if (!control(pool, BTRFS_IOC_BALANCE_V2, &request))
      return errno_error("cannot compact " + pool);
    if (request.stat.completed > 0) return true;
  }
  return false;
}

Result<bool> renew_metadata(const std::string& pool) {
  btrfs_ioctl_balance_args request{};
  request.flags = BTRFS_BALANCE_METADATA;
  request.meta.flags = BTRFS_BALANCE_ARGS_LIMIT;
  request.meta.limit = 1;
  if (!control(pool, BTRFS_IOC_BALANCE_V2, &request))
    return errno_error("cannot enlarge the metadata of " + pool);
  return request.stat.completed > 0;
}

}  // namespace kubus::kubelet::btrfs
