#include "agents/kubelet/storage/backups/sqlite/sqlite_copy.h"

#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sqlite3.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <filesystem>

#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

// As the owner, so that the application can use the -wal and -shm files that SQLite creates.
bool confine(const std::string& volume, const struct stat& owner, rlim_t room) {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  __user_cap_data_struct kept[2] = {{1 << CAP_DAC_OVERRIDE, 1 << CAP_DAC_OVERRIDE, 0}, {}};
  rlimit size{room, room};
  return ::chroot(volume.c_str()) == 0 && ::chdir("/") == 0 &&
         ::setrlimit(RLIMIT_FSIZE, &size) == 0 && ::prctl(PR_SET_KEEPCAPS, 1) == 0 &&
         ::setgroups(0, nullptr) == 0 && ::setgid(owner.st_gid) == 0 &&
         ::setuid(owner.st_uid) == 0 && ::syscall(SYS_capset, &header, kept) == 0 &&
         ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && ::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0;
}

// SQLite's own handler waits ever longer, and so misses the gaps between a busy writer's commits.
int retry_soon(void*, int attempts) {
  constexpr int kMaxAttempts = 30'000;
  sqlite3_sleep(1);
  return attempts < kMaxAttempts;
}

// Returns a code of SQLite. The process ends afterwards, which closes what stays open.
int copy_database(const std::string& volume, const std::string& path, const std::string& copy,
                  rlim_t room) {
  int from = ::open((volume + path).c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  if (from < 0) return errno == ENOENT ? SQLITE_NOTADB : SQLITE_CANTOPEN;
  struct stat before {};
  std::array<char, 100> header{}, later{};
  if (::fstat(from, &before) != 0 || ::read(from, header.data(), header.size()) < 0)
    return SQLITE_IOERR;
  if (static_cast<rlim_t>(before.st_size) > room) return SQLITE_FULL;
  int to = ::open(copy.c_str(), O_WRONLY | O_CREAT | O_EXCL, 0600);
  sqlite3 *source = nullptr, *target = nullptr;
  if (to < 0 || sqlite3_open(copy.c_str(), &target) != SQLITE_OK) return SQLITE_CANTOPEN;
  sqlite3_exec(target, "PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF", nullptr, nullptr,
               nullptr);
  if (::fchown(to, before.st_uid, before.st_gid) != 0 ||
      ::fchmod(to, before.st_mode & ACCESSPERMS) != 0 || !confine(volume, before, room))
    return SQLITE_PERM;
  if (int code = sqlite3_open_v2(path.c_str(), &source, SQLITE_OPEN_READWRITE, nullptr))
    return code;
  sqlite3_busy_handler(source, retry_soon, nullptr);
  sqlite3_backup* backup = sqlite3_backup_init(target, "main", source, "main");
  if (backup == nullptr) return SQLITE_ERROR;
  // One step is one transaction. Several would start again after each write of the application.
  int code = sqlite3_backup_step(backup, -1);
  sqlite3_backup_finish(backup);
  sqlite3_close(source);
  if (code != SQLITE_DONE) return code;
  // A copy has other counters in its header. A file at rest may be an upload with a checksum.
  bool at_rest =
      !exists(path + "-wal") && ::pread(from, later.data(), later.size(), 0) > 0 && later == header;
  if (at_rest && !write_all(to, {header.data(), header.size()})) return SQLITE_IOERR;
  const timespec times[] = {before.st_atim, before.st_mtim};
  return ::futimens(to, times) == 0 ? SQLITE_OK : SQLITE_IOERR;
}

}  // namespace

int copy_sqlite_databases(const std::string& volume, const std::string& folder,
                          const std::vector<std::string>& paths) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  // The kubelet has given this process a read-only view, but SQLite's readers write to -shm files.
  constexpr auto kFlags = MS_REMOUNT | MS_BIND | MS_NOSUID | MS_NODEV | MS_NOEXEC | MS_NOSYMFOLLOW;
  if (::mount(nullptr, volume.c_str(), nullptr, kFlags, nullptr) != 0) {
    std::perror("the volume can't be mounted for writing");
    return 1;
  }
  (void)make_directories(folder, 0700);
  uintmax_t room = fs::space(folder, ignored).available / 2;
  for (size_t i = 0; i < paths.size(); ++i) {
    const std::string copy = folder + "/" + std::to_string(i);
    pid_t child = ::fork();
    if (child == 0) ::_exit(copy_database(volume, paths[i], copy, room));
    int status = 0, code = SQLITE_INTERRUPT;
    if (child > 0 && ::waitpid(child, &status, 0) > 0 && WIFEXITED(status))
      code = WEXITSTATUS(status);
    if (code == SQLITE_OK) {
      room -= fs::file_size(copy, ignored);
    } else if (code == SQLITE_NOTADB || code == SQLITE_CORRUPT) {
      fs::remove(copy, ignored);
    } else {
      bool is_full = code == SQLITE_FULL || WTERMSIG(status) == SIGXFSZ;
      std::fprintf(stderr, ".%s: %s\n", paths[i].c_str(),
                   is_full ? "copies may take only half of the node's free disk space"
                           : sqlite3_errstr(code));
      return 1;
    }
  }
  return 0;
}

}  // namespace kubus::kubelet
