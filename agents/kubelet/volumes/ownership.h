// Ownership of volumes (fsGroup) and volumes in memory. Changes files and mounts.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

// Creates the directory and its parents. `mode`: also of a directory that exists.
Status create_directory(const std::string& path, int mode);

// Creates what is missing of the path `inside` below `root`, with the mode and owners of `root`:
// directories, and at the end an empty file if `file` is set. Follows no symbolic link.
Status create_inside(const std::string& root, const std::string& inside, bool file);

// Gives `dir` and everything below to the group, with read and write permission, and makes new
// files inherit the group. `only_if_root_differs`: skips all that if `dir` itself is right.
// Files that can't be changed, as on NFS, are no error; `refusal` gets the reason for the first.
Status give_to_group(const std::string& dir, int64_t group, bool only_if_root_differs,
                     std::string* refusal = nullptr);

// Mounts a tmpfs at `dir`, once. `bytes` 0: the kernel's default size.
Status mount_memory(const std::string& dir, int64_t bytes);
// Creates `dir` as a tmpfs, unless it has files: containers may have mounted those.
Status create_in_memory(const std::string& dir);

// Mounts a file system of huge pages at `dir`, once. `page_size`: "2Mi".
Status mount_huge_pages(const std::string& dir, const std::string& page_size);

// Makes the mount that contains `path` a shared one, as systemd does for all, unless it is one.
// `only_receives`: a slave mount is enough.
Status share_mount_of(const std::string& path, bool only_receives);

bool is_mounted(const std::string& dir);

}  // namespace kubus::kubelet
