// The decisions about users' backups. Pure.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "agents/machine/backups/inspection.h"

namespace kubus::machine {

// Of one namespace.
struct UserLimits {
  int64_t keep = 5;
  int64_t bytes = int64_t{5} << 30;  // that one backup stores
  std::chrono::seconds interval = std::chrono::minutes(5), timeout = std::chrono::minutes(15);
};
// Reads the annotations of these Namespaces; those of a later one win. kInvalid: one is malformed.
Result<UserLimits> user_limits_of(const std::vector<Object>& namespaces);
// Returns how much of a destination's free space a user's backup may take.
int64_t spare_bytes(int64_t total, int64_t free);

// Whether these files are provably of the Namespace, and not of an earlier one with its name.
// `claims`: its present ones.
bool belongs_to(const SavedClaim& saved, const BackupKey& key, const Object& ns,
                const std::vector<Object>& claims);

// Returns the backups to delete so that `keep` remain, `saved` among them. The oldest go first, but
// the last backup of a claim goes only if no other can.
std::vector<std::string> surplus_backups(BackupManifests all, const std::string& saved,
                                         int64_t keep);

// Whether a copy that was read like this shows that later backups are consistent too. Files that
// merely didn't change don't show that.
bool ensures_consistency(backups::Reading reading);

// Cuts off a message of rclone or restic, which can quote the destination's address or credentials.
std::string without_destination(const std::string& text);

}  // namespace kubus::machine
