#include "services/common/host/os/mounts.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <sstream>

#include "services/common/host/os/files.h"

namespace kubus {
namespace {

// Decodes mountinfo's escapes such as \040.
std::string unescaped_path(const std::string& text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\' && i + 3 < text.size()) {
      out += static_cast<char>(std::stoi(text.substr(i + 1, 3), nullptr, 8));
      i += 3;
    } else {
      out += text[i];
    }
  }
  return out;
}

// Fails with EXDEV at a mount point. Device numbers wouldn't reveal a bind mount.
DIR* open_in_same_mount(int parent, const char* name) {
  open_how how{.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
               .mode = 0,
               .resolve = RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS};
  auto fd = static_cast<int>(::syscall(SYS_openat2, parent, name, &how, sizeof how));
  DIR* out = fd < 0 ? nullptr : ::fdopendir(fd);
  if (!out && fd >= 0) ::close(fd);
  return out;
}

}  // namespace

std::string mount_point_in(const std::string& line) {
  std::istringstream words(line);
  std::string skipped, place;
  words >> skipped >> skipped >> skipped >> skipped >> place;
  return unescaped_path(place);
}

std::string mount_root_in(const std::string& line) {
  return mount_point_in("- " + line);  // the field before
}

std::vector<std::string> mounts_below(const std::string& dir) {
  std::vector<std::string> out;
  for (const std::string& line : read_lines("/proc/self/mountinfo")) {
    std::string place = mount_point_in(line);
    if (place == dir || place.starts_with(dir + "/")) out.push_back(place);
  }
  return out;
}

bool is_mount_root(const std::string& path) {
  struct statx info {};
  return ::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, 0, &info) == 0 &&
         (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

Status unmount_below(const std::string& dir) {
  // The kernel lists mounts without links.
  std::error_code code;
  std::string real = std::filesystem::weakly_canonical(dir, code);
  std::vector<std::string> points = mounts_below(code ? dir : real);
  Status out;
  for (auto at = points.rbegin(); at != points.rend(); ++at) {
    bool gone = ::umount2(at->c_str(), MNT_DETACH) == 0 || errno == EINVAL || errno == ENOENT;
    if (!gone && out) out = errno_error("cannot unmount " + *at);
  }
  return out;
}

// Without recursion: containers choose the depth.
Status remove_outside_mounts(const std::string& dir) {
  std::filesystem::path path(dir);
  int top = ::open(path.parent_path().c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (top < 0) return errno == ENOENT ? Status() : Status(errno_error("cannot remove " + dir));
  std::vector<std::pair<DIR*, std::string>> entered;
  Status out;
  auto current = [&] { return entered.empty() ? top : ::dirfd(entered.back().first); };
  auto note_error = [&](const std::string& name) {
    if (errno == ENOENT || !out) return;
    if (errno == EXDEV) errno = EBUSY;
    out = errno_error("cannot remove " + name + " of " + dir);
  };
  auto remove_or_enter = [&](const std::string& name) {
    if (::unlinkat(current(), name.c_str(), 0) == 0) return;
    DIR* inner = errno == EISDIR ? open_in_same_mount(current(), name.c_str()) : nullptr;
    if (!inner) return note_error(name);
    entered.emplace_back(inner, name);
  };
  remove_or_enter(path.filename());
  while (!entered.empty()) {
    if (const dirent* entry = ::readdir(entered.back().first)) {
      std::string name = entry->d_name;
      if (name != "." && name != "..") remove_or_enter(name);
      continue;
    }
    auto [done, name] = std::move(entered.back());
    entered.pop_back();
    ::closedir(done);
    if (::unlinkat(current(), name.c_str(), AT_REMOVEDIR) != 0) note_error(name);
  }
  ::close(top);
  return out;
}

}  // namespace kubus
