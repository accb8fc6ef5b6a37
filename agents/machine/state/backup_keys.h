// The keys of the files in backups, in pki/backup.keys: a line of hex digits for each, the newest
// first. With this copy, the files can be restored although a key of Secrets is lost.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::machine {

inline constexpr const char* kBackupKeysFile = "backup.keys";

// `folder`: pki/ or a copy of it. Returns none if there is no such file.
std::vector<std::string> read_backup_secrets(const std::string& folder);
// Drops repeated ones.
Status write_backup_secrets(const std::string& folder, const std::vector<std::string>& secrets);
Result<std::string> new_backup_secret();

}  // namespace kubus::machine
