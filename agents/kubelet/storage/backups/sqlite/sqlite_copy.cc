#include "agents/kubelet/storage/backups/sqlite/sqlite_copy.h"

#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sqlite3.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <thread>

#include "agents/kubelet/storage/snapshots/freezer.h"
#include "agents/kubelet/volumes/open_file.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

using namespace std::chrono_literals;

// The write-ahead log is last, so its copy has each page that a checkpoint has written meanwhile.
constexpr std::array<const char*, 3> kSuffixes = {"", "-journal", "-wal"};
constexpr const char* kCopyName = "/database";

struct CopyOrder {
  std::string original;
  std::string work;  // an empty folder
  int64_t room = 0;
  const Freezer& freezer;
  const std::set<std::string>& containers;
};

Error no_room_for_copy() {
  return {Code::kTooLarge, "its copy would fill the node's disk; use the StorageClass snapshots"};
}

OpenFile open_original(const std::string& path) {
  return OpenFile(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK));
}

// Returns fewer bytes if the file lacks them. A negative offset counts from its end.
std::string bytes_of_file(const std::string& path, off_t offset, size_t size) {
  const OpenFile file = open_original(path);
  if (offset < 0) offset += ::lseek(file.fd(), 0, SEEK_END);
  std::string out(size, '\0');
  out.resize(std::max<ssize_t>(0, ::pread(file.fd(), out.data(), size, offset)));
  return out;
}

// Writes only the pieces that differ, and subtracts the file's size from `room`.
Status update_copy(const std::string& original, const std::string& copy, int64_t* room) {
  constexpr size_t kPieceBytes = 128 << 10;
  const OpenFile from = open_original(original);
  if (!from && errno == ENOENT) {
    ::unlink(copy.c_str());
    return {};
  }
  struct stat info {};
  if (!from || ::fstat(from.fd(), &info) != 0) return errno_error("it can't be read");
  if (info.st_size > *room) return no_room_for_copy();
  *room -= info.st_size;
  const OpenFile to(::open(copy.c_str(), O_RDWR | O_CREAT, kSecretMode));
  if (!to || ::ftruncate(to.fd(), info.st_size) != 0) return errno_error("it can't be copied");
  std::vector<char> wanted(kPieceBytes), present(kPieceBytes);
  for (off_t at = 0; at < info.st_size; at += kPieceBytes) {
    const ssize_t size = ::pread(from.fd(), wanted.data(), kPieceBytes, at);
    if (size < 0) return errno_error("it can't be read");
    const bool is_same = ::pread(to.fd(), present.data(), size, at) == size &&
                         std::memcmp(wanted.data(), present.data(), size) == 0;
    if (!is_same && ::pwrite(to.fd(), wanted.data(), size, at) != size)
      return errno_error("it can't be copied");
  }
  return {};
}

struct FileStamp {
  ino_t inode = 0;  // 0: the file is missing
  off_t size = 0;
  std::chrono::nanoseconds changed = {};
  bool operator==(const FileStamp&) const = default;
};

std::vector<FileStamp> stamps_of(const std::string& database) {
  std::vector<FileStamp> out;
  for (const char* suffix : kSuffixes) {
    struct stat info {};
    ::lstat((database + suffix).c_str(), &info);
    out.push_back(
        {info.st_ino, info.st_size, 1s * info.st_ctim.tv_sec + 1ns * info.st_ctim.tv_nsec});
  }
  return out;
}

// Returns whether a transaction is writing that a copy couldn't roll back: its journal is in
// memory, or ends with a reference to the other databases that it changes.
bool is_in_unsafe_commit(const std::string& database) {
  constexpr std::string_view kJournalMagic = "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7";
  constexpr off_t kFirstReaderByte = 0x40000002;
  const OpenFile file = open_original(database);
  struct flock lock = {F_RDLCK, SEEK_SET, kFirstReaderByte, 1, 0};
  const bool is_locked = ::fcntl(file.fd(), F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  if (!exists(database + "-journal")) return is_locked && !exists(database + "-wal");
  return is_locked && bytes_of_file(database + "-journal", -std::ssize(kJournalMagic),
                                    kJournalMagic.size()) == kJournalMagic;
}

enum class PassResult : uint8_t { kSound, kChanged, kInCommit };

// Updates the copies of the database and its journals.
Result<PassResult> copy_pass(const CopyOrder& order, bool is_paused) {
  // It has a random number, which changes whenever the log starts again.
  constexpr size_t kLogHeaderBytes = 32;
  // A second write within the precision of a file's time doesn't change that time.
  constexpr auto kTimePrecision = 2s;
  const auto start = std::chrono::system_clock::now().time_since_epoch();
  const std::vector<FileStamp> before = stamps_of(order.original);
  if (is_in_unsafe_commit(order.original)) return PassResult::kInCommit;
  const std::string log_header = bytes_of_file(order.original + "-wal", 0, kLogHeaderBytes);
  int64_t room = order.room;
  for (const char* suffix : kSuffixes) {
    if (Status s = update_copy(order.original + suffix, order.work + kCopyName + suffix, &room); !s)
      return s.error();
  }
  if (log_header.size() == kLogHeaderBytes &&
      log_header == bytes_of_file(order.original + "-wal", 0, kLogHeaderBytes))
    return PassResult::kSound;
  const bool was_quiet = is_paused || std::ranges::all_of(before, [&](const FileStamp& file) {
                           return std::chrono::abs(start - file.changed) > kTimePrecision;
                         });
  return was_quiet && before == stamps_of(order.original) ? PassResult::kSound
                                                          : PassResult::kChanged;
}

Result<PassResult> paused_pass(const CopyOrder& order) {
  if (is_in_unsafe_commit(order.original)) return PassResult::kInCommit;
  Result<PassResult> out = PassResult::kChanged;
  Status paused = order.freezer.while_frozen(order.containers, [&] {
    out = copy_pass(order, true);
    return Status();
  });
  return paused ? out : paused.error();
}

// Takes the lock of a reader that delays checkpoints, so the write-ahead log starts again at most
// once more. Writers don't need that lock. It only makes a sound pass likely, so it may fail.
void delay_checkpoints(const OpenFile& index) {
  constexpr off_t kFirstReadMark = 123;
  constexpr int kMaxAttempts = 2000;
  struct flock lock = {F_RDLCK, SEEK_SET, kFirstReadMark, 1, 0};
  for (int i = 0; index && i < kMaxAttempts && ::fcntl(index.fd(), F_OFD_SETLK, &lock) != 0; ++i)
    std::this_thread::sleep_for(1ms);
}

// Copies the files of a database as they are at one instant.
Status copy_files(const CopyOrder& order) {
  constexpr int kRunningPasses = 3, kMaxPasses = 6;
  constexpr std::chrono::milliseconds kMaxPause = 5s, kCheckCommitAgain = 20ms;
  constexpr int kMaxCommitChecks = 30s / kCheckCommitAgain;
  const OpenFile index = open_original(order.original + "-shm");
  for (int passes = 0, commit_checks = 0; passes < kMaxPasses;) {
    const auto start = std::chrono::steady_clock::now();
    auto result = passes < kRunningPasses ? copy_pass(order, false) : paused_pass(order);
    if (!result) return result.error();
    if (*result == PassResult::kSound) return {};
    if (*result == PassResult::kInCommit) {
      if (++commit_checks > kMaxCommitChecks)
        return Error(Code::kTimeout, "it stays locked, and has no journal on the disk");
      std::this_thread::sleep_for(kCheckCommitAgain);
    } else if (++passes < kRunningPasses) {
      delay_checkpoints(index);
    } else if (std::chrono::steady_clock::now() - start > kMaxPause) {
      return Error(
          Code::kTimeout,
          "its Pods would pause for over 5 seconds; use WAL or the StorageClass snapshots");
    }
  }
  return Error(Code::kConflict, "it changes although its Pods are paused");
}

bool confine(const std::string& folder, const struct stat& owner, rlim_t room) {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  __user_cap_data_struct kept[2] = {{1 << CAP_DAC_OVERRIDE, 1 << CAP_DAC_OVERRIDE, 0}, {}};
  rlimit size{room, room};
  return ::chroot(folder.c_str()) == 0 && ::chdir("/") == 0 &&
         ::setrlimit(RLIMIT_FSIZE, &size) == 0 && ::prctl(PR_SET_KEEPCAPS, 1) == 0 &&
         ::setgroups(0, nullptr) == 0 && ::setgid(owner.st_gid) == 0 &&
         ::setuid(owner.st_uid) == 0 && ::syscall(SYS_capset, &header, kept) == 0 &&
         ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && ::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0;
}

// Merges the journals into the copy. A file without any stays as it is; it may be an upload with a
// checksum. Returns a code of SQLite. The process ends afterwards, which closes what stays open.
int recover_in_this_process() {
  sqlite3* copy = nullptr;
  if (int code = sqlite3_open_v2(kCopyName, &copy, SQLITE_OPEN_READWRITE, nullptr)) return code;
  // No statement may need the schema, which can be from a later SQLite.
  if (int code = sqlite3_exec(copy, "PRAGMA locking_mode=EXCLUSIVE; PRAGMA schema_version", nullptr,
                              nullptr, nullptr))
    return code;
  return sqlite3_wal_checkpoint_v2(copy, "main", SQLITE_CHECKPOINT_FULL, nullptr, nullptr);
}

// Returns false if the file isn't a sound database.
Result<bool> recover_copy(const CopyOrder& order, const struct stat& owner) {
  const pid_t child = ::fork();
  if (child == 0)
    ::_exit(confine(order.work, owner, order.room) ? recover_in_this_process() : SQLITE_PERM);
  int status = 0;
  if (child < 0 || ::waitpid(child, &status, 0) < 0) return errno_error("SQLite can't run");
  if (WIFSIGNALED(status) && WTERMSIG(status) == SIGXFSZ) return no_room_for_copy();
  const int code = WIFEXITED(status) ? WEXITSTATUS(status) : SQLITE_INTERRUPT;
  if (code == SQLITE_OK || code == SQLITE_NOTADB || code == SQLITE_CORRUPT)
    return code == SQLITE_OK;
  return Error(Code::kInternal, sqlite3_errstr(code));
}

bool copy_attributes(int from, const struct stat& info, int to) {
  if (::fchown(to, info.st_uid, info.st_gid) != 0) return false;
  std::vector<char> keys(XATTR_LIST_MAX + 1), value(XATTR_SIZE_MAX);
  ::flistxattr(from, keys.data(), XATTR_LIST_MAX);
  for (const char* key = keys.data(); *key != '\0'; key += std::strlen(key) + 1) {
    const ssize_t size = ::fgetxattr(from, key, value.data(), value.size());
    if (size >= 0) ::fsetxattr(to, key, value.data(), size, 0);
  }
  const timespec times[] = {info.st_atim, info.st_mtim};
  return ::fchmod(to, info.st_mode & ACCESSPERMS) == 0 && ::futimens(to, times) == 0;
}

Status copy_database(const CopyOrder& order, const std::string& target) {
  if (Status s = copy_files(order); !s) return s;
  const OpenFile original = open_original(order.original);
  // Opened first, because the process with SQLite could put something else in its place.
  const OpenFile copy(::open((order.work + kCopyName).c_str(), O_RDONLY));
  struct stat info {};
  if (!original || !copy || ::fstat(original.fd(), &info) != 0)
    return errno == ENOENT ? Status() : errno_error("it can't be read");
  auto is_sound = recover_copy(order, info);
  if (!is_sound) return is_sound.error();
  if (!*is_sound) return {};
  const std::string opened = "/proc/self/fd/" + std::to_string(copy.fd());
  if (!copy_attributes(original.fd(), info, copy.fd()) ||
      ::linkat(AT_FDCWD, opened.c_str(), AT_FDCWD, target.c_str(), AT_SYMLINK_FOLLOW) != 0)
    return errno_error("it can't be copied");
  return {};
}

}  // namespace

int copy_sqlite_databases(const std::vector<std::string>& arguments) {
  namespace fs = std::filesystem;
  constexpr size_t kFirstPath = 5;
  if (arguments.size() <= kFirstPath) return 2;
  const std::string &volume = arguments[0], &folder = arguments[1], work = folder + "/work";
  const Freezer freezer(arguments[3]);
  std::set<std::string> containers;
  for (std::string_view id : split_text(arguments[4], ',')) {
    if (!id.empty()) containers.emplace(id);
  }
  std::error_code ignored;
  (void)make_directories(folder, 0700);
  int64_t room = std::min<int64_t>(std::atoll(arguments[2].c_str()),
                                   static_cast<int64_t>(fs::space(folder, ignored).available / 2));
  int exit_code = 0;
  for (size_t i = kFirstPath; i < arguments.size(); ++i) {
    const std::string target = folder + "/" + std::to_string(i - kFirstPath);
    Status copied = make_directories(work, 0700);
    if (copied)
      copied = copy_database({volume + arguments[i], work, room, freezer, containers}, target);
    fs::remove_all(work, ignored);
    if (exists(target)) room -= static_cast<int64_t>(fs::file_size(target, ignored));
    if (copied) continue;
    std::fprintf(stderr, ".%s: %s\n", arguments[i].c_str(), copied.error().message.c_str());
    exit_code = 1;
  }
  return exit_code;
}

}  // namespace kubus::kubelet
