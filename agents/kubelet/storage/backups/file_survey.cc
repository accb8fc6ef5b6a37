#include "agents/kubelet/storage/backups/file_survey.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>

#include <climits>
#include <functional>
#include <memory>

#include "agents/kubelet/volumes/open_file.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

using backups::Database;

struct VolumeEntry {
  int parent;
  std::string name, path;
  struct stat info = {};
};

Error excluded_database() {
  return {Code::kInvalid, "backup.kubus.io/exclude names files of its database"};
}

Error nested_databases() {
  return {Code::kInvalid, "one of its databases is in the data directory of another"};
}

bool is_excluded(const std::string& path, const std::vector<std::string>& patterns) {
  return std::ranges::any_of(patterns, [&](const std::string& pattern) {
    return ::fnmatch(("/" + pattern).c_str(), path.c_str(), FNM_PATHNAME) == 0;
  });
}

// `visit` returns whether to enter a directory. Entries may vanish meanwhile.
Status walk_volume(VolumeEntry entry, const std::vector<std::string>& excluded,
                   const std::function<bool(const VolumeEntry&)>& visit) {
  auto failure = [] {
    if (errno == ENOENT || errno == ENOTDIR) return Status();
    return Status(errno_error("its files can't be listed"));
  };
  if (entry.path.size() > PATH_MAX || is_excluded(entry.path, excluded)) return {};
  const char* name = entry.name.c_str();
  if (::fstatat(entry.parent, name, &entry.info, AT_SYMLINK_NOFOLLOW) != 0) return failure();
  if (!visit(entry) || !S_ISDIR(entry.info.st_mode)) return {};
  int fd = ::openat(entry.parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  std::unique_ptr<DIR, int (*)(DIR*)> listing(fd < 0 ? nullptr : ::fdopendir(fd), ::closedir);
  if (!listing) return failure();
  while (const dirent* next = ::readdir(listing.get())) {
    std::string child = next->d_name;
    if (child == "." || child == "..") continue;
    if (Status s = walk_volume({fd, child, entry.path + "/" + child}, excluded, visit); !s)
      return s;
  }
  return {};
}

// Returns the inode of a SQLite database; 0 for anything else. Opens only regular files.
uint64_t sqlite_inode(int parent, const std::string& name) {
  constexpr std::string_view kMagic("SQLite format 3\0", 16);
  constexpr off_t kMinPageBytes = 512;
  OpenFile place(::openat(parent, name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat info {};
  if (::fstat(place.fd(), &info) != 0 || !S_ISREG(info.st_mode)) return 0;
  if (info.st_size % kMinPageBytes != 0) return 0;
  std::string path = "/proc/self/fd/" + std::to_string(place.fd()), start(kMagic.size(), ' ');
  OpenFile file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  return ::read(file.fd(), start.data(), start.size()) > 0 && start == kMagic ? info.st_ino : 0;
}

// Returns the database that a file belongs to, unless it was copied.
Database database_of_file(const VolumeEntry& file, const FoundDatabases& copied) {
  if (!S_ISREG(file.info.st_mode)) return Database::kNone;
  // Redis replaces its dump in one step.
  if (file.name.ends_with(".aof")) return Database::kRedis;
  auto without_wal = [](const std::string& name) {
    return name.ends_with("-wal") ? name.substr(0, name.rfind('-')) : name;
  };
  if (uint64_t inode = sqlite_inode(file.parent, without_wal(file.name))) {
    auto copy = copied.sqlite.find(without_wal(file.path));
    if (copy == copied.sqlite.end() || copy->second != inode) return Database::kSqlite;
  }
  // The servers have their files in the folder of such a file, or one below.
  for (auto [mark, database] : {std::pair("PG_VERSION", Database::kPostgres),
                                {"aria_log_control", Database::kMariaDb},
                                {"ibdata1", Database::kMySql}}) {
    auto has = [&](const std::string& path) {
      struct stat ignored {};
      return ::fstatat(file.parent, path.c_str(), &ignored, AT_SYMLINK_NOFOLLOW) == 0;
    };
    if (has(mark) || (file.path.rfind('/') > 0 && has(std::string("../") + mark))) return database;
  }
  return Database::kNone;
}

// Checks that the backup gets all of a server's copy, and no live files of another database in it.
Status check_copy(const VolumeEntry& copy, const std::string& data, Database database,
                  const std::vector<std::string>& excluded) {
  Status out;
  Status walked = walk_volume({copy.parent, copy.name, data}, {}, [&](const VolumeEntry& entry) {
    if (is_excluded(entry.path, excluded)) out = excluded_database();
    // Redis often shares its folder with an application.
    if (database == Database::kRedis) {
      Database other = database_of_file(entry, {});
      if (other != Database::kNone && other != database) out = nested_databases();
    }
    return out.ok();
  });
  return out ? walked : out;
}

// Checks that the backup gets all of a data directory in a snapshot.
Status check_data(const std::string& volume, const std::string& data,
                  const std::vector<std::string>& excluded) {
  if (excluded.empty()) return {};
  Status out;
  Status walked = walk_volume({AT_FDCWD, volume + data, data}, {}, [&](const VolumeEntry& entry) {
    if (is_excluded(entry.path, excluded)) out = excluded_database();
    return out.ok();
  });
  return out ? walked : out;
}

std::chrono::nanoseconds since_epoch(const timespec& time) {
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

Result<FoundDatabases> find_requested(const std::string& volume, const ClaimHooks& hooks) {
  constexpr size_t kMaxDatabases = 1000;
  FoundDatabases out;
  if (hooks.copy_names.empty() && !hooks.has_sqlite) return out;
  std::vector<std::string> places;
  Status checked;
  Status walked =
      walk_volume({AT_FDCWD, volume, ""}, hooks.excluded, [&](const VolumeEntry& entry) {
        if (places.size() > kMaxDatabases) return false;
        if (auto copy = hooks.copy_names.find(entry.name); copy != hooks.copy_names.end()) {
          std::string work = entry.path.substr(0, entry.path.rfind('/'));
          const std::string data = work.substr(0, work.rfind('/'));
          if (S_ISDIR(entry.info.st_mode)) {
            out.copies[places.emplace_back(data)] = entry.path;
            out.kinds.insert(copy->second);
            if (checked) checked = check_copy(entry, data, copy->second, hooks.excluded);
          } else if (hooks.from_snapshot) {
            out.kinds.insert(copy->second);
            if (checked) checked = check_data(volume, data, hooks.excluded);
          }
          return false;
        }
        if (uint64_t inode = hooks.has_sqlite ? sqlite_inode(entry.parent, entry.name) : 0) {
          out.sqlite[places.emplace_back(entry.path)] = inode;
          out.kinds.insert(Database::kSqlite);
        }
        return true;
      });
  if (!walked) return walked.error();
  if (!checked) return checked.error();
  if (places.size() > kMaxDatabases)
    return Error(Code::kInvalid, "it has over 1,000 databases; use the StorageClass snapshots");
  for (const auto& copy : out.copies) {
    auto is_inside = [&](const std::string& place) { return place.starts_with(copy.first + "/"); };
    if (std::ranges::any_of(places, is_inside)) return nested_databases();
  }
  return out;
}

}  // namespace

std::set<Database> find_servers(const std::string& volume,
                                const std::vector<std::string>& excluded) {
  std::set<Database> out;
  // restic reports the files that can't be listed.
  (void)walk_volume({AT_FDCWD, volume, ""}, excluded, [&](const VolumeEntry& entry) {
    auto is_beside = [&](const char* name) {
      return ::faccessat(entry.parent, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
    };
    if (entry.name == "postmaster.pid" && is_beside("PG_VERSION")) out.insert(Database::kPostgres);
    if (entry.name == "ibdata1")
      out.insert(is_beside("aria_log_control") ? Database::kMariaDb : Database::kMySql);
    if (entry.name.ends_with(".aof")) out.insert(Database::kRedis);
    return true;
  });
  return out;
}

Result<FoundDatabases> find_databases(const std::string& volume, const ClaimHooks& hooks) {
  if (!hooks.detects) return find_requested(volume, hooks);
  auto out = find_requested(volume, {hooks.excluded, hooks.copy_names, true});
  if (out) return out;
  const std::string reason = out.error().message;
  out = find_requested(volume, {hooks.excluded, hooks.copy_names, false});
  if (!out) out = find_requested(volume, {hooks.excluded, {}, true});
  if (!out) out = FoundDatabases();
  out->omission = reason;
  return out;
}

std::chrono::nanoseconds file_clock_now() {
  timespec now{};
  ::timespec_get(&now, TIME_UTC);
  return since_epoch(now);
}

backups::Consistency judge_reading(const std::string& volume, const ClaimHooks& hooks,
                                   const FoundDatabases& copied, std::chrono::nanoseconds start) {
  using backups::Reading;
  if (hooks.has_command && !hooks.has_sqlite) return {Reading::kCommand};
  backups::Consistency out{Reading::kUnchanged};
  Status walked =
      walk_volume({AT_FDCWD, volume, ""}, hooks.excluded, [&](const VolumeEntry& entry) {
        if (out.database != Database::kNone || copied.copies.contains(entry.path)) return false;
        // A time in the future is from before the clock was set back.
        auto changed = since_epoch(entry.info.st_ctim);
        if (changed >= start && changed <= file_clock_now())
          out = {Reading::kChanged, database_of_file(entry, copied)};
        return true;
      });
  if (hooks.has_command && out.database != Database::kSqlite) return {Reading::kCommand};
  if (out.database != Database::kNone) return out;
  if (!walked) return {};
  if (!copied.kinds.empty()) return {Reading::kDatabase, *copied.kinds.begin()};
  return out;
}

}  // namespace kubus::kubelet
