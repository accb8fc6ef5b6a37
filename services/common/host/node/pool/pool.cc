#include "services/common/host/node/pool/pool.h"

#include <fmt/format.h>
#include <linux/btrfs.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include <filesystem>

#include "schemas/lib/base/numbers.h"
#include "services/common/host/os/file_lock.h"
#include "services/common/host/os/mounts.h"
#include "services/common/host/os/programs.h"

namespace kubus::pool {
namespace {

namespace fs = std::filesystem;

constexpr const char *kPoolRecord = "/pool.source", *kPoolLock = "/pool.lock";
constexpr const char* kPoolFile = "pool.img";  // relative, because the state directory may move
constexpr unsigned long kPoolMountFlags = MS_NOATIME | MS_NODEV;
constexpr int kPoolSector = 4096, kPoolMode = 0700;

struct OpenFile {
  OpenFile(const std::string& name, int flags)
      : path(name), fd(::open(name.c_str(), flags | O_CLOEXEC, kSecretMode)) {}
  OpenFile(OpenFile&& other) noexcept
      : path(std::move(other.path)), fd(std::exchange(other.fd, -1)) {}
  ~OpenFile() {
    if (fd >= 0) ::close(fd);
  }

  fs::path path;
  int fd;
};

// The /dev of a container lacks the devices that are newer than the container.
OpenFile open_loop_device(const std::string& name) {
  const std::string path = "/dev/" + name, numbers = read_or_empty("/sys/block/" + name + "/dev");
  if (!exists(path) && !numbers.empty()) {
    ::mknod(path.c_str(), S_IFBLK | kSecretMode,
            makedev(leading_integer<unsigned>(numbers),
                    leading_integer<unsigned>(numbers.substr(numbers.find(':') + 1))));
  }
  return {path, O_RDWR};
}

// Containers can keep the device of an earlier mount. A second device would corrupt the pool.
Result<OpenFile> loop_device_of(const std::string& path) {
  const OpenFile file(path, O_RDWR);
  struct stat info {};
  if (file.fd < 0 || ::fstat(file.fd, &info) != 0) return errno_error("cannot open " + path);
  std::error_code code;
  for (const auto& entry : fs::directory_iterator("/sys/block", code)) {
    if (read_or_empty(entry.path() / "loop/backing_file").find(kPoolFile) == std::string::npos)
      continue;
    OpenFile device = open_loop_device(entry.path().filename());
    loop_info64 backing{};
    if (::ioctl(device.fd, LOOP_GET_STATUS64, &backing) == 0 && backing.lo_device == info.st_dev &&
        backing.lo_inode == info.st_ino)
      return device;
  }
  // The device keeps this lock, so even one that can't be found excludes another.
  if (::flock(file.fd, LOCK_EX | LOCK_NB) != 0) return errno_error(path + " is still attached");
  loop_config config{};
  config.fd = static_cast<uint32_t>(file.fd);
  config.block_size = kPoolSector;
  config.info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO;
  const OpenFile control("/dev/loop-control", O_RDWR);
  constexpr int kTries = 20;  // another process may take the free device first
  for (int i = 0; control.fd >= 0 && i < kTries; ++i) {
    OpenFile device =
        open_loop_device(fmt::format("loop{}", ::ioctl(control.fd, LOOP_CTL_GET_FREE)));
    if (device.fd >= 0 && ::ioctl(device.fd, LOOP_CONFIGURE, &config) == 0) return device;
  }
  return errno_error("cannot attach " + path + " to a loop device");
}

Status mount_pool_file(const std::string& file, const std::string& point) {
  auto device = loop_device_of(file);
  if (!device) return device.error();
  // Otherwise fstrim makes the file sparse, and a full disk then makes the pool read-only.
  const fs::path discards = "/sys/block" / device->path.filename() / "queue/discard_max_bytes";
  if (Status s = write_in_place(discards, "0"); !s) return s;
  if (::mount(device->path.c_str(), point.c_str(), "btrfs", kPoolMountFlags, "nodiscard") == 0)
    return {};
  if (errno != ENODEV) return errno_error("cannot mount " + file);
  return Error(Code::kUnavailable,
               "this machine's kernel has no btrfs, which a pool needs; use another kernel, or "
               "the StorageClass local");
}

Status check_on_btrfs(const std::string& directory) {
  struct statfs system {};
  if (::statfs((directory + "/.").c_str(), &system) == 0 && system.f_type == BTRFS_SUPER_MAGIC)
    return {};
  return Error(Code::kBadRequest, directory + " isn't a directory on a mounted btrfs file system");
}

Status mount_pool_folder(const std::string& folder, const std::string& point) {
  if (Status s = check_on_btrfs(folder); !s) return s;
  if (::mount(folder.c_str(), point.c_str(), nullptr, MS_BIND, nullptr) != 0)
    return errno_error("cannot mount " + folder);
  if (::mount(nullptr, point.c_str(), nullptr, MS_REMOUNT | MS_BIND | kPoolMountFlags, nullptr) !=
      0)
    return errno_error("cannot set the options of " + point);
  return {};
}

// The caller has the lock.
Status mount_pool_from(const std::string& kubelet, const std::string& source) {
  if (is_pool_mounted(kubelet)) return {};
  const std::string point = pool_mount_point(kubelet), path = fs::path(kubelet) / source;
  if (source.empty() || !exists(path)) {
    return Error(Code::kNotFound,
                 fmt::format("the pool {} is missing; put it back, or mount its disk. To give up "
                             "its files, run `rm {}{}`",
                             path, kubelet, kPoolRecord));
  }
  Status s = unmount_below(point);  // of an attempt that didn't finish
  if (s) s = make_directories(point, kPoolMode);
  if (!s) return s;
  s = source == kPoolFile ? mount_pool_file(path, point) : mount_pool_folder(path, point);
  if (!s) return s;
  ::chmod(point.c_str(), kPoolMode);
  const PoolLayout pool(kubelet);
  s = make_directories(pool.volumes(), kPoolMode);
  if (s) s = make_directories(pool.snapshots(), kPoolMode);
  return s ? sync_directory(point) : s;
}

// Takes the lock. Returns the recorded source; "": the node has no pool.
Result<std::string> lock_pool(const std::string& kubelet, FileLock* lock) {
  if (!lock->take(kubelet + kPoolLock, O_RDWR | O_CREAT))
    return errno_error("cannot lock " + kubelet + kPoolLock);
  if (has_pool(kubelet)) return read_file(kubelet + kPoolRecord);
  if (!is_mount_root(pool_mount_point(kubelet))) return std::string();
  return Error(Code::kConflict, "an earlier pool is still mounted; run `kubus down` first");
}

Status record_pool(const std::string& kubelet, const std::string& source) {
  Status s = set_sizes_are_limits(kubelet, true);
  if (s) s = write_file(kubelet + kPoolRecord, source);
  return s ? sync_directory(kubelet) : s;
}

Error has_other_pool(const std::string& kubelet, const std::string& source) {
  return {Code::kConflict,
          fmt::format("this node already has the pool {}. To replace it, move its claims away, "
                      "then run `kubus down` and `rm {}{}`",
                      (fs::path(kubelet) / source).string(), kubelet, kPoolRecord)};
}

Status preallocate(const std::string& path, int64_t bytes, int64_t spare_percent) {
  const OpenFile file(path, O_RDWR | O_CREAT);
  struct stat info {};
  struct statfs disk {};
  if (file.fd < 0 || ::fstat(file.fd, &info) != 0 || ::fstatfs(file.fd, &disk) != 0)
    return errno_error("cannot open " + path);
  if (bytes < info.st_size)
    return Error(Code::kBadRequest,
                 fmt::format("the pool has {}Mi, and can't shrink", info.st_size >> 20));
  const int64_t spare = static_cast<int64_t>(disk.f_blocks) / 100 * spare_percent;
  const int64_t blocks = std::max<int64_t>(static_cast<int64_t>(disk.f_bavail) - spare, 0);
  if (int64_t most = info.st_size + blocks * disk.f_bsize; bytes > most) {
    return Error(Code::kUnavailable,
                 fmt::format("the disk has room for a pool of {}Mi, because {} % must stay free",
                             most >> 20, spare_percent));
  }
  // On btrfs, each overwrite would otherwise need new space.
  int flags = FS_NOCOW_FL;
  if (disk.f_type == BTRFS_SUPER_MAGIC) ::ioctl(file.fd, FS_IOC_SETFLAGS, &flags);
  if (::fallocate(file.fd, 0, 0, bytes) == 0 && ::fsync(file.fd) == 0) return {};
  Error error = errno_error("cannot preallocate " + path);
  std::error_code ignored;
  fs::resize_file(path, info.st_size, ignored);
  return error;
}

// Only a new file is formatted. It gets its name once the kernel has mounted it.
Status create_pool_file(const std::string& kubelet, int64_t bytes, int64_t spare_percent) {
  const std::string mkfs = find_program("mkfs.btrfs"), point = pool_mount_point(kubelet);
  if (mkfs.empty()) return Error(Code::kUnavailable, "mkfs.btrfs is missing; install btrfs-progs");
  const std::string path = kubelet + "/" + kPoolFile, fresh = path + ".new";
  ::unlink(fresh.c_str());
  Status s = preallocate(fresh, bytes, spare_percent);
  if (s) {
    // A second copy of the metadata would nearly double what a small commit writes.
    auto made = output_of_program({mkfs, "--quiet", "--nodiscard", "--metadata", "single",
                                   "--sectorsize", std::to_string(kPoolSector), fresh});
    s = made ? sync_file(fresh) : made.error();
  }
  if (s) s = make_directories(point, kPoolMode);
  if (s) s = mount_pool_file(fresh, point);
  if (s) s = unmount_below(point);
  if (s && ::rename(fresh.c_str(), path.c_str()) != 0) s = errno_error("cannot create " + path);
  ::unlink(fresh.c_str());
  return s;
}

}  // namespace

bool has_pool(const std::string& kubelet) {
  return exists(kubelet + kPoolRecord);
}

bool is_pool_mounted(const std::string& kubelet) {
  const PoolLayout pool(kubelet);
  return is_mount_root(pool.root()) && exists(pool.snapshots());
}

Status set_sizes_are_limits(const std::string& kubelet, bool are_limits) {
  const std::string mark = PoolLayout(kubelet).limits_mark();
  if (!are_limits && ::unlink(mark.c_str()) != 0 && errno != ENOENT) return errno_error(mark);
  const Status s = are_limits ? write_file(mark, "") : Status();
  return s ? sync_directory(kubelet) : s;
}

Status maintain_pool_file(const std::string& kubelet, const std::function<Status()>& work) {
  FileLock lock;
  const auto source = lock_pool(kubelet, &lock);
  if (!source) return source.error();
  return *source == kPoolFile && is_pool_mounted(kubelet) ? work() : Status();
}

Status set_up_pool_file(const std::string& kubelet, int64_t bytes, int64_t spare_percent) {
  FileLock lock;
  auto source = lock_pool(kubelet, &lock);
  if (!source) return source.error();
  if (!source->empty() && *source != kPoolFile) return has_other_pool(kubelet, *source);
  const std::string path = kubelet + "/" + kPoolFile;
  Status s;
  if (source->empty() && !exists(path)) s = create_pool_file(kubelet, bytes, spare_percent);
  if (s && source->empty()) s = record_pool(kubelet, kPoolFile);
  if (s) s = mount_pool_from(kubelet, kPoolFile);
  if (s) s = preallocate(path, bytes, spare_percent);
  if (!s) return s;
  auto device = loop_device_of(path);
  if (!device) return device.error();
  btrfs_ioctl_vol_args resize{0, "max"};
  if (::ioctl(device->fd, LOOP_SET_CAPACITY) != 0 ||
      ::ioctl(OpenFile(pool_mount_point(kubelet), O_RDONLY).fd, BTRFS_IOC_RESIZE, &resize) != 0)
    return errno_error("cannot grow the pool");
  return {};
}

Status set_up_pool_folder(const std::string& kubelet, const std::string& directory,
                          const std::string& name) {
  FileLock lock;
  auto source = lock_pool(kubelet, &lock);
  if (!source) return source.error();
  if (Status s = check_on_btrfs(directory); !s) return s;
  std::error_code code;
  const fs::path real = fs::canonical(directory, code);
  if (code) return Error(Code::kInternal, directory + ": " + code.message());
  if (source->empty()) {
    *source = real / name;
    if (Status s = make_durable_directory(*source); !s) return s;
    if (Status s = record_pool(kubelet, *source); !s) return s;
  }
  if (fs::path(*source).parent_path() != real) return has_other_pool(kubelet, *source);
  return mount_pool_from(kubelet, *source);
}

Status mount_pool(const std::string& kubelet) {
  if (!has_pool(kubelet) || is_pool_mounted(kubelet)) return {};
  FileLock lock;
  auto source = lock_pool(kubelet, &lock);
  return source ? mount_pool_from(kubelet, *source) : source.error();
}

}  // namespace kubus::pool
