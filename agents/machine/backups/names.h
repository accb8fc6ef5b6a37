// Names of destinations, and of the backups there. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::machine {

// Ends the name of a backup until it is complete.
inline constexpr const char* kIncomplete = ".partial";
// Accepts an absolute path and REMOTE:PATH, but not rclone's forms that hold passwords themselves.
Status check_destination(const std::string& destination);
std::string path_at(const std::string& destination, const std::string& name);
// The reverse of path_at().
std::pair<std::string, std::string> split_path(const std::string& path);

// "CLUSTER-20261130T091500Z.kubus"
std::string backup_name(std::string_view cluster, int64_t unix_seconds);
// Returns the Unix seconds in the name or path of a backup, or of a user's folder.
std::optional<int64_t> time_of_backup(const std::string& name);
bool is_archive_name(std::string_view file);
// Whether the file is a complete archive or a manifest of the cluster that has saved `saved`.
bool is_backup_of_cluster(const std::string& file, const std::string& saved);
// Returns the files to delete once `saved` is complete: earlier backups of its cluster that are
// incomplete, and the oldest of them, so that `keep` remain with it (0: all).
std::vector<std::string> outdated_backups(std::vector<std::string> files, const std::string& saved,
                                          int64_t keep);

// "CLUSTER.volumes": has the repositories of the cluster's claims.
std::string repositories_folder(std::string cluster);
// Whether the path is "CLUSTER.volumes/NAME", and so stays at the destination.
bool is_repository_path(std::string_view path);
// "CLUSTER-20261130T091500Z.volumes.json": the BackupManifest beside an archive.
std::string manifest_name(std::string_view archive);
// Returns the path of the backup to which a manifest or a user's folder belongs, and others as they
// are.
std::string backup_of_file(std::string_view path);
// "users/NAMESPACE_UID": has the backups of the namespace's users.
std::string users_folder(std::string_view ns, std::string_view uid);

struct BackupFiles {
  std::vector<std::string> with_volumes;     // archives that have a manifest
  std::vector<std::string> stray_manifests;  // of earlier backups that have no archive
  std::vector<std::string> others;
};
// Sorts the files of a destination. The first two groups have only those of the cluster of `saved`.
BackupFiles sort_backup_files(const std::vector<std::string>& files, const std::string& saved);

}  // namespace kubus::machine
