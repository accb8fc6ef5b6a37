// The mounts of this process's namespace, and the removal of directories that may contain some.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus {

// Returns the mount point in a line of /proc/self/mountinfo.
std::string mount_point_in(const std::string& line);
// Returns the mounted folder in such a line, as a path within its file system.
std::string mount_root_in(const std::string& line);
// Returns the mount points at and below `dir`, oldest first. `dir` has no symbolic links.
std::vector<std::string> mounts_below(const std::string& dir);
// Whether something is mounted at `path`, also from the same file system. Asks no file server.
bool is_mount_root(const std::string& path);

// Unmounts everything at and below `dir`. Continues after an error, and returns the first.
Status unmount_below(const std::string& dir);

// Removes `dir` and everything below it, but follows no symbolic link and enters no mount, not even
// one that appears meanwhile. Continues after an error, and returns the first.
Status remove_outside_mounts(const std::string& dir);

}  // namespace kubus
