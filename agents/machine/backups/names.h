// Names of destinations, and of the backups there. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::machine {

// Ends the name of a backup until it is complete.
inline constexpr const char* kIncomplete = ".partial";

// Accepts an absolute path and REMOTE:PATH, but not rclone's forms that hold passwords themselves.
Status check_destination(const std::string& destination);
std::string path_at(const std::string& destination, const std::string& name);

// "CLUSTER-20261130T091500Z.kubus"
std::string backup_name(std::string_view cluster, int64_t unix_seconds);
// Returns the files to delete once `saved` is complete: earlier backups of its cluster that are
// incomplete, and the oldest of them, so that `keep` remain with it (0: all).
std::vector<std::string> outdated_backups(std::vector<std::string> files, const std::string& saved,
                                          int64_t keep);

}  // namespace kubus::machine
