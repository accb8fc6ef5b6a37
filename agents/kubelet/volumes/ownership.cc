#include "agents/kubelet/volumes/ownership.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <tuple>
#include <utility>
#include <vector>

#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

constexpr mode_t kFile = 0660, kDirectory = 02770;

bool give(const fs::path& path, int64_t group) {
  struct stat info {};
  if (::lstat(path.c_str(), &info) != 0) return errno == ENOENT;
  if (::lchown(path.c_str(), static_cast<uid_t>(-1), static_cast<gid_t>(group)) != 0) return false;
  if (S_ISLNK(info.st_mode)) return true;
  mode_t more = S_ISDIR(info.st_mode) ? kDirectory : kFile;
  return ::chmod(path.c_str(), (info.st_mode & 07777) | more) == 0;
}

// Opens an entry of `dir`, after creating it like `model` if it is missing. -1: an error.
int open_or_create(int dir, const char* name, bool file, const struct stat& model) {
  int flags = O_RDONLY | O_NOFOLLOW | O_CLOEXEC;
  if (file) return ::openat(dir, name, flags | O_CREAT | O_NONBLOCK, 0644);
  bool created = ::mkdirat(dir, name, 0700) == 0;
  int fd = ::openat(dir, name, flags | O_DIRECTORY);
  if (fd < 0 || !created) return fd;
  // An NFS server may refuse the owners; the mode matters more.
  std::ignore = ::fchown(fd, model.st_uid, model.st_gid);
  if (::fchmod(fd, model.st_mode & 07777) == 0) return fd;
  ::close(fd);
  return -1;
}

}  // namespace

Status create_inside(const std::string& root, const std::string& inside, bool file) {
  struct stat model {};
  if (::stat(root.c_str(), &model) != 0) return errno_error(root);
  int at = ::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  fs::path path(inside);
  for (auto part = path.begin(); at >= 0 && part != path.end(); ++part) {
    if (part->empty()) continue;
    int next = open_or_create(at, part->c_str(), file && std::next(part) == path.end(), model);
    ::close(std::exchange(at, next));
  }
  if (at < 0) return errno_error("can't create " + root + "/" + inside);
  ::close(at);
  return {};
}

Status create_directory(const std::string& path, int mode) {
  std::error_code code;
  fs::create_directories(path, code);
  if (!code) fs::permissions(path, fs::perms(mode), code);
  return code ? Status(Error(Code::kInternal, "can't create " + path + ": " + code.message()))
              : Status();
}

Status give_to_group(const std::string& dir, int64_t group, bool only_if_root_differs,
                     std::string* refusal) {
  struct stat info {};
  if (::stat(dir.c_str(), &info) != 0) return errno_error(dir);
  bool right =
      static_cast<int64_t>(info.st_gid) == group && (info.st_mode & kDirectory) == kDirectory;
  if (right && only_if_root_differs) return {};
  auto change = [&](const fs::path& path) {
    if (!give(path, group) && refusal && refusal->empty())
      *refusal = errno_error("can't change the group of " + path.string()).message;
  };
  std::error_code code;
  for (fs::recursive_directory_iterator
           at(dir, fs::directory_options::skip_permission_denied, code),
       end;
       !code && at != end; at.increment(code))
    change(at->path());
  // The root is last: its group means that everything below is done.
  change(dir);
  return {};
}

Status share_mount_of(const std::string& path, bool only_receives) {
  std::error_code code;
  std::string real = fs::weakly_canonical(path, code).string() + "/", point;
  bool propagates = false;
  for (const std::string& line : read_lines("/proc/self/mountinfo")) {
    std::string place = mount_point_in(line), fields = line.substr(0, line.find(" - "));
    if (place.size() < point.size() || (place != "/" && !real.starts_with(place + "/"))) continue;
    point = place;
    propagates = fields.find(" shared:") != std::string::npos ||
                 (only_receives && fields.find(" master:") != std::string::npos);
  }
  if (propagates || ::mount(nullptr, point.c_str(), nullptr, MS_SHARED, nullptr) == 0) return {};
  return errno_error("mountPropagation needs a shared mount at " + point);
}

bool is_mounted(const std::string& dir) {
  std::vector<std::string> places = mounts_below(dir);
  return std::find(places.begin(), places.end(), dir) != places.end();
}

Status mount_memory(const std::string& dir, int64_t bytes) {
  // A tmpfs has a device of its own. That is much quicker to check than the table of mounts.
  struct stat own {
  }, parent{};
  bool same_device = ::stat(dir.c_str(), &own) == 0 &&
                     ::stat((dir + "/..").c_str(), &parent) == 0 && own.st_dev == parent.st_dev;
  if (!same_device && is_mounted(dir)) return {};
  std::string options = "mode=0777";
  if (bytes > 0) options += ",size=" + std::to_string(bytes);
  if (::mount("tmpfs", dir.c_str(), "tmpfs", MS_NOSUID | MS_NODEV, options.c_str()) == 0) return {};
  return errno_error("can't mount a tmpfs at " + dir);
}

Status create_in_memory(const std::string& dir) {
  std::error_code code;
  if (fs::exists(dir, code) && !fs::is_empty(dir, code)) return {};
  Status status = create_directory(dir, 0755);
  if (status) status = mount_memory(dir, 0);
  return status ? create_directory(dir, 0755) : status;
}

Status mount_huge_pages(const std::string& dir, const std::string& page_size) {
  if (is_mounted(dir)) return {};
  // The kernel calls 2Mi "2M".
  std::string options = "mode=0777,pagesize=" + page_size.substr(0, page_size.size() - 1);
  if (::mount("hugetlbfs", dir.c_str(), "hugetlbfs", MS_NOSUID | MS_NODEV, options.c_str()) == 0)
    return {};
  return errno_error("can't mount huge pages of " + page_size + " at " + dir);
}

}  // namespace kubus::kubelet
