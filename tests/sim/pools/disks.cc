#include "tests/sim/pools/disks.h"

#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/host/os/programs.h"
#include "tests/sim/pools/must.h"

namespace kubus::sim::pools {
namespace {

namespace fs = std::filesystem;

constexpr const char* kPoolFile = "/pool.img";

struct OpenFile {
  OpenFile(const std::string& path, int flags)
      : fd(::open(path.c_str(), flags | O_CLOEXEC, kSecretMode)) {
    if (fd < 0) must(errno_error(path));
  }
  OpenFile(const OpenFile&) = delete;
  ~OpenFile() { ::close(fd); }

  int fd;
};

std::string superblock_of(const OpenFile& pool) {
  constexpr off_t kOffset = 64 << 10;
  std::string out(4096, '\0');
  if (::pread(pool.fd, out.data(), out.size(), kOffset) < 0) must(errno_error("the superblock"));
  return out;
}

void copy_without_holes(const OpenFile& from, const std::string& path) {
  const OpenFile to(path, O_WRONLY | O_CREAT | O_TRUNC);
  if (::ftruncate(to.fd, ::lseek(from.fd, 0, SEEK_END)) != 0) must(errno_error(path));
  for (off_t at = 0; (at = ::lseek(from.fd, at, SEEK_DATA)) >= 0;) {
    const off_t length = ::lseek(from.fd, at, SEEK_HOLE) - at;
    ::lseek(to.fd, at, SEEK_SET);
    if (::sendfile(to.fd, from.fd, &at, length) <= 0) must(errno_error(path));
  }
}

// btrfs overwrites nothing that its present superblock leads to. So a copy is from one instant
// unless the kernel has committed meanwhile.
void copy_pool_file(const std::string& from, const std::string& to) {
  const OpenFile pool(from, O_RDONLY);
  for (std::string before; before != superblock_of(pool);) {
    before = superblock_of(pool);
    copy_without_holes(pool, to);
  }
}

void copy_outside_mounts(const fs::path& from, const fs::path& to) {
  fs::create_directory(to, from);
  if (is_mount_root(from)) return;
  for (const fs::directory_entry& entry : fs::directory_iterator(from)) {
    const fs::path copy = to / entry.path().filename();
    if (entry.is_symlink()) {
      fs::copy_symlink(entry, copy);
    } else if (entry.is_directory()) {
      copy_outside_mounts(entry, copy);
    } else if (copy.native().ends_with(kPoolFile)) {
      copy_pool_file(entry.path(), copy);
    } else {
      fs::copy_file(entry, copy);
    }
  }
}

uint64_t number_of_subvolume(const std::string& path) {
  btrfs_ioctl_get_subvol_info_args info{};
  if (::ioctl(OpenFile(path, O_RDONLY).fd, BTRFS_IOC_GET_SUBVOL_INFO, &info) != 0)
    must(errno_error(path));
  return info.treeid;
}

}  // namespace

Status enter_own_mounts() {
  if (read_or_empty("/proc/filesystems").find("btrfs") == std::string::npos ||
      !exists("/dev/loop-control") || find_program("btrfs").empty() || ::unshare(CLONE_NEWNS) != 0)
    return Error(Code::kUnavailable, "it needs root, btrfs, btrfs-progs and loop devices");
  if (::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
      ::mount("disks", "/dev/shm", "tmpfs", 0, "size=4g") != 0)
    return errno_error("it needs a tmpfs at /dev/shm");
  return {};
}

void create_pool(const std::string& disk) {
  must(make_directories(disk));
  must(pool::set_up_pool_file(disk, pool::kMinPoolBytes, 0));
}

// The unmount commits, but only to the file that is then dropped.
void cut_power(const std::string& disk) {
  const std::string file = disk + kPoolFile, durable = file + ".durable";
  copy_pool_file(file, durable);
  must(unmount_below(disk));
  fs::rename(durable, file);
}

void take_image(const std::string& disk, const std::string& image) {
  fs::remove_all(image);
  copy_outside_mounts(disk, image);
}

void restore_image(const std::string& image, const std::string& disk, ImagePart part) {
  fs::remove_all(part == ImagePart::kPool ? disk + kPoolFile : disk);
  if (part == ImagePart::kPool) return copy_pool_file(image + kPoolFile, disk + kPoolFile);
  copy_outside_mounts(image, disk);
}

std::vector<Subvolume> list_subvolumes(const std::string& disk) {
  using Sort = Subvolume::Sort;
  const std::string pool = pool::pool_mount_point(disk);
  std::map<uint64_t, Subvolume> found;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(pool)) {
    const std::string path = entry.path();
    if (!entry.is_directory() || !kubelet::btrfs::is_subvolume(path)) continue;
    const std::vector<std::string> names = split(path.substr(pool.size() + 1), '/');
    if (names.size() == 2 && names[0] == "standby") continue;  // only a folder for rounds
    Subvolume one{Sort::kOther, path, "", ""};
    if (names.size() == 2 && names[0] == "volumes") one = {Sort::kLive, path, names[1], ""};
    if (names.size() == 3 && names[0] == "snapshots")
      one = {Sort::kSnapshot, path, names[2], names[1]};
    if (names.size() == 3 && names[0] == "standby") one = {Sort::kRound, path, names[1], names[2]};
    found[number_of_subvolume(path)] = one;
  }
  std::vector<Subvolume> out;
  for (auto& [number, one] : found) out.push_back(std::move(one));
  return out;
}

void Extents::add_file(const std::string& path) {
  constexpr uint32_t kMaxExtents = 1024;
  std::vector<uint64_t> memory((sizeof(fiemap) + kMaxExtents * sizeof(fiemap_extent)) / 8);
  auto* request = reinterpret_cast<fiemap*>(memory.data());
  request->fm_length = FIEMAP_MAX_OFFSET;
  request->fm_extent_count = kMaxExtents;
  if (::ioctl(OpenFile(path, O_RDONLY).fd, FS_IOC_FIEMAP, request) != 0) must(errno_error(path));
  for (uint32_t i = 0; i < request->fm_mapped_extents; ++i) {
    const fiemap_extent& extent = request->fm_extents[i];
    if ((extent.fe_flags & FIEMAP_EXTENT_DATA_INLINE) != 0) continue;
    int64_t& length = lengths_[extent.fe_physical];
    length = std::max(length, static_cast<int64_t>(extent.fe_length));
  }
}

void Extents::add_folder(const std::string& path) {
  for (const fs::directory_entry& file : fs::directory_iterator(path)) add_file(file.path());
}

int64_t Extents::bytes() const {
  int64_t out = 0;
  for (const auto& [address, length] : lengths_) out += length;
  return out;
}

}  // namespace kubus::sim::pools
