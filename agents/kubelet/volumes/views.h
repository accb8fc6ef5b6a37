// Views of volumes: the same files at a second path. Changes mounts.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

// Unlike std::filesystem::equivalent(), this doesn't wait for an NFS server.
bool is_same_directory(const std::string& one, const std::string& other);

// Mounts `from` at `to`, which is created, so that neither it nor the mounts below it can be
// written through `to`. Does nothing if something is mounted there already.
Status mount_read_only(const std::string& from, const std::string& to);

// Mounts the directory `from` at `to`, which is created, in place of any other directory there.
// After an error `to` doesn't exist: a backup of an empty directory would succeed.
Status show_directory(const std::string& from, const std::string& to);

// Makes `to` a symbolic link to the device, unless it exists.
Status show_device(const std::string& device, const std::string& to);

}  // namespace kubus::kubelet
