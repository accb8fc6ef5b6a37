#include "agents/kubelet/volumes/filling.h"

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <tuple>

#include "agents/kubelet/volumes/open_file.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/os/file_system.h"
#include "services/common/host/os/programs.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

// In the volume until the copy is complete.
constexpr const char* kUnfinished = ".kubus-filling";
constexpr int kMaxCopyDepth = 200;

Error copy_error(const std::string& name) {
  return {Code::kInternal, "can't copy " + name + " into the volume: " + std::strerror(errno)};
}

bool copy_attributes(const struct stat& from, int to) {
  // An NFS server may refuse the owners.
  std::ignore = ::fchown(to, from.st_uid, from.st_gid);
  const timespec times[] = {from.st_atim, from.st_mtim};
  return ::fchmod(to, from.st_mode & 07777) == 0 && ::futimens(to, times) == 0;
}

bool copy_regular(const fs::path& from, const struct stat& info, int dir, const char* name) {
  constexpr size_t kPiece = 1 << 30;
  OpenFile in(::open(from.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (!in) return false;
  OpenFile out(::openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  ssize_t sent = out ? 1 : -1;
  while (sent > 0) sent = ::sendfile(out.fd(), in.fd(), nullptr, kPiece);
  return sent == 0 && copy_attributes(info, out.fd());
}

bool copy_link(const fs::path& from, const struct stat& info, int dir, const char* name) {
  std::error_code code;
  if (::symlinkat(fs::read_symlink(from, code).c_str(), dir, name) != 0) return false;
  std::ignore = ::fchownat(dir, name, info.st_uid, info.st_gid, AT_SYMLINK_NOFOLLOW);
  return true;
}

Status copy_entries(const fs::path& from, int to, int depth) {
  if (depth > kMaxCopyDepth) return Error(Code::kInvalid, "the image's directories are too deep");
  std::error_code code;
  for (fs::directory_iterator at(from, code), end; !code && at != end; at.increment(code)) {
    std::string name = at->path().filename();
    struct stat info {};
    if (::lstat(at->path().c_str(), &info) != 0) return copy_error(name);
    if (S_ISDIR(info.st_mode)) {
      ::mkdirat(to, name.c_str(), 0700);
      OpenFile dir(::openat(to, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
      if (!dir) return copy_error(name);
      if (Status s = copy_entries(at->path(), dir.fd(), depth + 1); !s) return s;
      if (!copy_attributes(info, dir.fd())) return copy_error(name);
    } else if (S_ISREG(info.st_mode) || S_ISLNK(info.st_mode)) {
      ::unlinkat(to, name.c_str(), 0);  // of an interrupted copy
      auto copy = S_ISREG(info.st_mode) ? copy_regular : copy_link;
      if (!copy(at->path(), info, to, name.c_str())) return copy_error(name);
    }
  }
  if (code) return Error(Code::kInternal, "can't read the image: " + code.message());
  return {};
}

}  // namespace

bool needs_filling(const std::string& volume) {
  std::error_code code;
  if (!fs::is_directory(volume, code)) return false;
  return fs::is_empty(volume, code) ||
         fs::exists(fs::symlink_status(fs::path(volume) / kUnfinished, code));
}

Status fill_volume(const std::string& root, const std::string& path, const std::string& volume,
                   const std::string& folder) {
  OpenFile image(::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!image) return copy_error(path);
  open_how how{.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC, .mode = 0, .resolve = RESOLVE_IN_ROOT};
  OpenFile from(::syscall(SYS_openat2, image.fd(), path.c_str(), &how, sizeof how));
  if (!from) return errno == ENOENT || errno == ENOTDIR ? Status() : Status(copy_error(path));
  fs::path source = "/proc/self/fd/" + std::to_string(from.fd());
  struct stat info {};
  if (::fstat(from.fd(), &info) != 0) return copy_error(path);
  // A bare mount point leaves the volume writable for every user.
  std::error_code code;
  if (info.st_uid == 0 && fs::is_empty(source, code)) return {};
  OpenFile whole(::open(volume.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!whole) return copy_error(path);
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS;
  OpenFile to(::syscall(SYS_openat2, whole.fd(), ("./" + folder).c_str(), &how, sizeof how));
  if (!to || (::mkdirat(to.fd(), kUnfinished, 0700) != 0 && errno != EEXIST))
    return copy_error(path);
  if (Status s = copy_entries(source, to.fd(), 0); !s) return s;
  bool done = copy_attributes(info, to.fd()) && ::syncfs(to.fd()) == 0 &&
              ::unlinkat(to.fd(), kUnfinished, AT_REMOVEDIR) == 0;
  return done ? Status() : Status(copy_error(path));
}

std::string carried_files(const std::string& state_dir, std::string_view ns,
                          const std::string& place) {
  return fs::path(state_dir) / "carried" / ns / agents::sha256(place);
}

Status save_for_filling(const std::string& directory, const std::string& carried) {
  if (!exists(directory)) return {};
  const std::string parent = fs::path(carried).parent_path();
  if (Status s = make_directories(parent, 0700); !s) return s;
  // From another file system, only a complete and durable copy gets the name.
  const std::string part = carried + ".part";
  std::error_code code;
  fs::remove_all(part, code);
  if (exists(carried)) fs::rename(carried, carried + "." + agents::sha256(directory), code);
  fs::rename(directory, carried, code);
  if (!code) return sync_file_system(parent);
  if (auto copied = output_of_program({"cp", "-aT", directory, part}); !copied)
    return copied.error();
  if (Status s = sync_file_system(parent); !s) return s;
  if (std::rename(part.c_str(), carried.c_str()) != 0)
    return errno_error("can't create " + carried);
  if (Status s = sync_directory(parent); !s) return s;
  fs::rename(directory, directory + ".saved", code);  // so that it is saved only once
  return {};
}

}  // namespace kubus::kubelet
