// A snapshot's digest is the sum of the hashes of all facts about its files. So their order doesn't
// matter, and no directory has to be sorted in memory.
#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <openssl/sha.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <vector>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet::btrfs {
namespace {

// Its functions return false with errno set.
class TreeDigest {
 public:
  // Only one directory is open at a time, because containers choose the depth.
  bool add_tree(const std::string& top) {
    if (!enter(AT_FDCWD, top.c_str()) || !add_entry(".", 0)) return false;
    while (true) {
      errno = 0;
      if (const dirent* entry = ::readdir(directory_.get())) {
        const std::string name = entry->d_name;
        if (name != "." && name != ".." && !add_entry(name, entry->d_off)) return false;
        continue;
      }
      if (errno != 0 || levels_.size() == 1) return errno == 0;
      if (!enter(::dirfd(directory_.get()), "..")) return false;
      ::seekdir(directory_.get(), levels_.back().next_in_parent);
      levels_.pop_back();
    }
  }
  std::string text() const { return fmt::format("{:016x}{:016x}", sum_[0], sum_[1]); }

 private:
  using Hash = std::array<uint64_t, 4>;
  struct Level {
    Hash path;
    off_t next_in_parent;
  };

  bool enter(int from, const char* name) {
    const int fd = ::openat(from, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0) directory_.reset(::fdopendir(fd));
    return fd >= 0 && directory_;
  }

  Hash add(const Hash& path, std::string_view fact, std::string_view value) {
    const std::string all = fmt::format("{:x} {:x} {}{}{}", path[0], path[1], fact, '\0', value);
    Hash out{};
    SHA256(reinterpret_cast<const uint8_t*>(all.data()), all.size(),
           reinterpret_cast<uint8_t*>(out.data()));
    for (size_t i = 0; i < out.size(); ++i) sum_[i] += out[i];
    return out;
  }

  bool add_entry(const std::string& name, off_t next) {
    const int parent = ::dirfd(directory_.get());
    const std::string place = fmt::format("/proc/self/fd/{}/{}", parent, name);
    const Hash path = add(levels_.empty() ? Hash() : levels_.back().path, "name", name);
    struct stat file {};
    if (::lstat(place.c_str(), &file) != 0 || !add_attributes(path, place)) return false;
    add(path, "inode",
        fmt::format("{} {} {} {}", file.st_mode, file.st_uid, file.st_gid, file.st_rdev));
    if (S_ISDIR(file.st_mode)) {
      levels_.push_back({path, next});
      return enter(parent, name.c_str());
    }
    if (S_ISLNK(file.st_mode))
      return add_buffer(path, "link", ::readlink(place.c_str(), buffer_.data(), buffer_.size()));
    if (!S_ISREG(file.st_mode)) return true;
    add(path, "file", fmt::format("{} {} {}", file.st_size, file.st_nlink, file.st_mtime));
    const int fd = ::open(place.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    const bool is_read = fd >= 0 && add_content(path, fd);
    if (fd >= 0) ::close(fd);
    return is_read;
  }

  bool add_buffer(const Hash& path, std::string_view fact, ssize_t size) {
    if (size >= 0) add(path, fact, {buffer_.data(), static_cast<size_t>(size)});
    return size >= 0;
  }

  // The receiving kernel adds others by itself: security labels, inherited ACLs and properties.
  bool add_attributes(const Hash& path, const std::string& place) {
    const ssize_t size = ::llistxattr(place.c_str(), buffer_.data(), XATTR_LIST_MAX);
    if (size < 0) return false;
    const std::string names(buffer_.data(), static_cast<size_t>(size));
    for (size_t at = 0; at < names.size(); at = names.find('\0', at) + 1) {
      const std::string_view name = &names[at];
      if (!name.starts_with("user.") && !name.starts_with("trusted.") &&
          name != "security.capability")
        continue;
      const ssize_t length = ::lgetxattr(place.c_str(), &names[at], buffer_.data(), XATTR_SIZE_MAX);
      if (!add_buffer(path, name, length)) return false;
    }
    return true;
  }

  // Blocks of zeros are left out, like holes. A snapshot shares no cached pages with its volume.
  bool add_content(const Hash& path, int fd) {
    constexpr size_t kBlockBytes = 4096;
    ::posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    for (off_t at = 0; (at = ::lseek(fd, at, SEEK_DATA)) >= 0;) {
      const ssize_t size = ::pread(fd, buffer_.data(), buffer_.size(), at);
      if (size <= 0) return size == 0;
      ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
      for (std::string_view rest(buffer_.data(), static_cast<size_t>(size)); !rest.empty();) {
        const std::string_view block = rest.substr(0, kBlockBytes);
        if (block.find_first_not_of('\0') != block.npos) add(path, std::to_string(at), block);
        rest.remove_prefix(block.size());
        at += std::ssize(block);
      }
    }
    return errno == ENXIO;
  }

  std::unique_ptr<DIR, int (*)(DIR*)> directory_{nullptr, ::closedir};
  std::vector<Level> levels_;
  std::vector<char> buffer_ = std::vector<char>(256 << 10);
  Hash sum_{};
};

}  // namespace

// Both priorities are the thread's. In the idle class, a busy disk would never let it finish.
Result<std::string> digest(const std::string& snapshot) {
  constexpr int kOfThread = 1, kLowestBestEffort = 2 << 13 | 7, kNicest = 19;
  const int niceness = ::getpriority(PRIO_PROCESS, 0);
  const long disk_priority = ::syscall(SYS_ioprio_get, kOfThread, 0);
  ::setpriority(PRIO_PROCESS, 0, kNicest);
  ::syscall(SYS_ioprio_set, kOfThread, 0, kLowestBestEffort);
  TreeDigest tree;
  const Status read = tree.add_tree(snapshot) ? Status() : errno_error("cannot read a snapshot");
  ::syscall(SYS_ioprio_set, kOfThread, 0, disk_priority);
  ::setpriority(PRIO_PROCESS, 0, niceness);
  if (!read) return read.error();
  return tree.text();
}

}  // namespace kubus::kubelet::btrfs
