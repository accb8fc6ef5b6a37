#include "agents/kubelet/volumes/files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <iterator>
#include <set>

#include "agents/kubelet/volumes/ownership.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

constexpr const char* kData = "..data";
constexpr const char* kVersionPrefix = "..v";  // followed by a number
constexpr mode_t kGroupReads = 0440, kSetGid = 02750;

Error file_error(const std::string& what) {
  return Error(Code::kInternal, "can't write " + what);
}

mode_t mode_of(const VolumeFile& file, std::optional<int64_t> group) {
  auto mode = static_cast<mode_t>(file.mode);
  return group ? mode | kGroupReads : mode;
}

bool is_current(const fs::path& path, const VolumeFile& file, std::optional<int64_t> group) {
  struct stat info {};
  if (::lstat(path.c_str(), &info) != 0 || !S_ISREG(info.st_mode) ||
      (info.st_mode & 07777) != mode_of(file, group) ||
      static_cast<int64_t>(info.st_gid) != group.value_or(info.st_gid))
    return false;
  return read_or_empty(path) == file.content;
}

bool all_current(const fs::path& data, const VolumeFiles& files, std::optional<int64_t> group) {
  std::error_code code;
  size_t found = 0;
  for (fs::recursive_directory_iterator at(data, code), end; !code && at != end;
       at.increment(code)) {
    if (at->is_directory(code)) continue;
    auto file = files.find(at->path().lexically_relative(data).string());
    if (file == files.end() || !is_current(at->path(), file->second, group)) return false;
    ++found;
  }
  return !code && found == files.size();
}

Status write_file(const fs::path& path, const VolumeFile& file, std::optional<int64_t> group) {
  std::error_code code;
  fs::create_directories(path.parent_path(), code);
  Status out = write_in_place(path, file.content, {.mode = kSecretMode, .exact = true});
  bool given = !group && file.owner == 0;
  bool done = out && (given || ::chown(path.c_str(), static_cast<uid_t>(file.owner),
                                       static_cast<gid_t>(group.value_or(0))) == 0);
  done = done && ::chmod(path.c_str(), mode_of(file, group)) == 0;
  return done ? Status() : Status(file_error(path.string()));
}

// Changes nothing that is right: programs in containers watch these directories.
void give_directory(const fs::path& path, gid_t group) {
  struct stat info {};
  if (::stat(path.c_str(), &info) == 0 && info.st_gid == group &&
      (info.st_mode & kSetGid) == kSetGid)
    return;
  if (::chown(path.c_str(), static_cast<uid_t>(-1), group) == 0)
    ::chmod(path.c_str(), kSetGid | 0755);
}

void give_directories(const fs::path& root, std::optional<int64_t> group) {
  if (!group) return;
  std::error_code code;
  give_directory(root, static_cast<gid_t>(*group));
  for (fs::recursive_directory_iterator at(root, code), end; !code && at != end;
       at.increment(code)) {
    if (at->is_directory(code) && !at->is_symlink(code))
      give_directory(at->path(), static_cast<gid_t>(*group));
  }
}

// Returns an unused name for the next version.
fs::path next_version(const fs::path& dir) {
  std::error_code code;
  std::string now = fs::read_symlink(dir / kData, code).string();
  int number = 1;
  while (now == kVersionPrefix + std::to_string(number)) ++number;
  return dir / (kVersionPrefix + std::to_string(number));
}

Status replace_link(const fs::path& link, const fs::path& target) {
  std::error_code code;
  fs::path part = link.string() + ".new";
  fs::remove(part, code);
  fs::create_symlink(target, part, code);
  if (!code) fs::rename(part, link, code);
  return code ? Status(file_error(link.string())) : Status();
}

// Whatever is neither a link nor a version was created for a mount below the volume's. Removing it
// would detach that mount in running containers.
bool is_mount_point(const fs::path& path) {
  std::error_code code;
  fs::file_status status = fs::symlink_status(path, code);
  return fs::exists(status) && !fs::is_symlink(status) &&
         !path.filename().string().starts_with(kVersionPrefix);
}

// The links for containers in `dir`: one for each entry of `data`, a path relative to `dir`. A
// directory that leads to a mount point gets links of its own instead.
Status link_files(const fs::path& dir, const fs::path& data) {
  std::error_code code;
  std::set<fs::path> names;
  for (const auto& entry : fs::directory_iterator(dir / data, code))
    names.insert(entry.path().filename());
  for (const fs::path& name : names) {
    if (fs::read_symlink(dir / name, code) == data / name || is_mount_point(dir / name)) continue;
    if (Status s = replace_link(dir / name, data / name); !s) return s;
  }
  fs::path version = fs::read_symlink(dir / kData, code);
  for (const auto& entry : fs::directory_iterator(dir, code)) {
    fs::path name = entry.path().filename();
    if (!is_mount_point(entry.path())) {
      if (name != kData && name != version && !names.contains(name))
        fs::remove_all(entry.path(), code);
    } else if (entry.is_directory(code)) {
      if (Status s = link_files(entry.path(), ".." / data / name); !s) return s;
    }
  }
  return {};
}

}  // namespace

bool stays_inside(const std::string& path) {
  fs::path p(path);
  if (path.empty() || p.is_absolute()) return false;
  for (const fs::path& part : p) {
    if (part == "..") return false;
  }
  return true;
}

Status write_files(const std::string& at, const VolumeFiles& files, std::optional<int64_t> group) {
  fs::path dir(at);
  for (const auto& [path, file] : files) {
    if (!stays_inside(path))
      return Error(Code::kInvalid, "the path \"" + path + "\" leads out of its volume");
  }
  std::error_code code;
  fs::create_directories(dir, code);
  if (code) return Error(Code::kInternal, "can't create " + at + ": " + code.message());
  if (group) give_directory(dir, static_cast<gid_t>(*group));
  fs::path present = fs::read_symlink(dir / kData, code);
  if (!present.empty() && all_current(dir / present, files, group)) return {};
  fs::path version = next_version(dir);
  fs::remove_all(version, code);
  fs::create_directories(version, code);
  for (const auto& [path, file] : files) {
    if (Status s = write_file(version / path, file, group); !s) return s;
  }
  give_directories(version, group);
  if (Status s = replace_link(dir / kData, version.filename()); !s) return s;
  return link_files(dir, kData);
}

Status keep_directories(const std::string& volume, const std::string& inside) {
  std::error_code code;
  fs::path dir(volume), data(kData);
  for (const fs::path& part : fs::path(inside)) {
    dir /= part;
    fs::path target = data / part;
    data = ".." / target;
    if (fs::read_symlink(dir, code) != target || !fs::is_directory(dir, code)) continue;
    fs::remove(dir, code);
    if (Status s = create_inside(dir.parent_path(), part, false); !s) return s;
    if (Status s = link_files(dir, data); !s) return s;
  }
  return {};
}

}  // namespace kubus::kubelet
