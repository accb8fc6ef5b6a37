// Puts restored files in the place of a volume's directory. They are written to a directory on the
// same file system first.
//
// Invariant: the volume's directory has its former files or all restored ones. A mount point can't
// be renamed, so there kRestoringName keeps Pods out until all files are in place.
//
// Invariant: former files are deleted only if a snapshot has the same files.
//
// In the pool, the target is the new subvolume, because no folder can be renamed out of one.
#pragma once

#include <cstdint>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

class Staging {
 public:
  // `directory` has no symbolic links. `quota_bytes` 0: Kubus doesn't limit its size.
  Staging(std::string directory, int64_t quota_bytes);

  const std::string& directory() const { return directory_; }
  // Where the snapshot goes. Its only entry is the directory that was saved.
  std::string target() const { return work_ + "/t"; }
  // The same place for a program that runs in working_directory(). restic opens each file by its
  // absolute path, and a longer prefix would make paths too long that it has saved.
  static constexpr const char* kTarget = "/proc/self/cwd/t";
  const std::string& working_directory() const { return work_; }

  // kAlreadyExists: the directory has files, and `replace` isn't set.
  Status check(bool replace) const;
  // Returns how many folders with former files lie beside the directory.
  size_t count_former() const;
  // Replaces the directory. Returns the new path of its former files; "" if it had none, or if the
  // pool's snapshot in the folder `kept_in` has them all.
  Result<std::string> commit(bool replace, const std::string& kept_in = "") const;

  // ---- these may block for long ----
  // Removes what an earlier attempt has left, and creates the target.
  Status prepare() const;
  // Makes the files in the target durable.
  Status sync() const;
  // Must follow prepare(), with or without commit().
  void clean_up() const;

 private:
  bool has_files() const;
  bool is_kept_in(const std::string& folder) const;
  Result<std::string> restored_folder() const;
  Status unwrap_target() const;
  Status move_entries(const std::string& restored) const;
  Result<std::string> exchange(const std::string& restored) const;

  std::string directory_;
  int64_t quota_bytes_;
  bool mount_point_, pooled_;
  std::string root_, work_;  // the second is in the first
};

}  // namespace kubus::kubelet
